/** The applications of the benchmark and their rows. test/services/volumes/install gets them. */

import { randomBytes, randomUUID } from 'node:crypto';
import { type IncomingMessage, request } from 'node:http';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { text } from 'node:stream/consumers';

import { until } from '../../test/cluster/nodes.ts';
import { EMAIL, HttpApi, installed, PASSWORD } from '../../test/services/volumes/application.ts';
import type { Site, SiteCommand } from './sites.ts';

/** What each client of a row repeats. It throws or rejects if it fails. */
export type RowAction = () => unknown;

/** An application with the rows `Row`. */
export interface MeasuredApplication<Row extends string = string> {
  readonly command: SiteCommand;
  /** The number of clients of each row. */
  readonly clients: Readonly<Record<Row, number>>;
  /** Waits until the application serves, and creates what the rows need. */
  readonly prepare: (site: Site, stack: AsyncDisposableStack) => Promise<Record<Row, RowAction>>;
}

const POCKETBASE_FLAGS = '--dev=false --automigrate=false --dir data';
const POCKETBASE_PROGRAM = `${installed('pocketbase', 'pocketbase')} ${POCKETBASE_FLAGS}`;
const NOTES = '/api/collections/notes/records';
const NOTE = { text: 'A note of a few words' };
const DJANGO_SITE = join(import.meta.dirname, '../../test/services/volumes');

export const POCKETBASE: MeasuredApplication<`pocketbase-${'write' | '16' | 'read' | 'upload'}`> = {
  command: (port) => `${POCKETBASE_PROGRAM} superuser create ${EMAIL} ${PASSWORD}
    exec ${POCKETBASE_PROGRAM} serve --http 127.0.0.1:${port}`,
  clients: {
    'pocketbase-write': 1,
    'pocketbase-16': 16,
    'pocketbase-read': 1,
    'pocketbase-upload': 1,
  },
  prepare: async ({ url }) => pocketBaseActions(url, await setUpPocketBase(url)),
};

export const DJANGO: MeasuredApplication<'django-write'> = {
  command: (port) =>
    `PYTHONDONTWRITEBYTECODE=1 exec ${installed('django', 'bin/gunicorn')} --preload --workers 3 ` +
    `--pythonpath ${DJANGO_SITE} --bind 127.0.0.1:${port} django_notes`,
  clients: { 'django-write': 1 },
  prepare: async ({ url }) => {
    await serving(`${url}/setting`);
    return { 'django-write': () => send(`${url}/rows/${randomUUID()}`, { method: 'POST' }) };
  },
};

/** The benchmark's own process uses the folder. SQLite is in WAL mode, and syncs each commit. */
export const PLAIN: MeasuredApplication<'commit'> = {
  command: () => 'exec sleep 3600',
  clients: { commit: 1 },
  prepare: ({ folder }, stack) => {
    const db = stack.use(new DatabaseSync(`${folder}/app.db`));
    db.exec(`PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL;
      CREATE TABLE t (id INTEGER PRIMARY KEY, v)`);
    const insert = db.prepare('INSERT INTO t (v) VALUES (randomblob(100))');
    return Promise.resolve({ commit: () => insert.run() });
  },
};

/** Creates a collection with one note, and returns the note's id. */
export async function setUpPocketBase(url: string): Promise<string> {
  await serving(`${url}/api/health`);
  const login = `${url}/api/collections/_superusers/auth-with-password`;
  const credentials = { identity: EMAIL, password: PASSWORD };
  const { token } = await new HttpApi().json<{ token: string }>('POST', login, credentials);
  const api = new HttpApi({ authorization: token });
  const fields = ['text', 'file'].map((type) => ({ name: type, type }));
  const collection = { name: 'notes', fields, createRule: '', viewRule: '' };
  await api.send('POST', `${url}/api/collections`, collection);
  return (await api.json<{ id: string }>('POST', url + NOTES, NOTE)).id;
}

/** Returns the actions on that collection, at any address of its server. */
export async function pocketBaseActions(
  url: string,
  id: string,
): Promise<Record<keyof typeof POCKETBASE.clients, RowAction>> {
  const notes = url + NOTES;
  const form = new FormData();
  form.set('file', new Blob([randomBytes(1_048_576)]), 'upload.bin');
  const write = await posting(notes, Response.json(NOTE));
  return {
    'pocketbase-write': write,
    'pocketbase-16': write,
    'pocketbase-read': () => send(`${notes}/${id}`, { method: 'GET' }),
    'pocketbase-upload': await posting(notes, new Response(form)),
  };
}

async function serving(url: string): Promise<void> {
  await until(url, () => send(url, { method: 'GET' }).catch(() => null), 120_000);
}

/** Returns an action that posts `body`, which is encoded only once. */
async function posting(url: string, body: Response): Promise<RowAction> {
  const options = { method: 'POST', headers: Object.fromEntries(body.headers) };
  const bytes = await body.bytes();
  return () => send(url, options, bytes);
}

/** Sends a request on a connection that is kept alive. */
async function send(url: string, options: { method: string }, body?: Uint8Array): Promise<string> {
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    request(url, options, resolve).on('error', reject).end(body);
  });
  const answer = await text(response);
  if (response.statusCode !== 200) throw new Error(`${url}: ${response.statusCode} ${answer}`);
  return answer;
}
