import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';

import { EMAIL, HttpApi, installed, PASSWORD } from '../../../test/services/volumes/application.ts';
import { outputOf, startServer, untilServing } from '../testbed/programs.ts';
import { repeatRequest, requestBytes } from './requests.ts';
import type { WorkKind, WorkRow } from './work.ts';

const ROWS = [
  'pocketbase-1',
  'pocketbase-16',
  'pocketbase-16-proxy',
  'pocketbase-read',
  'pocketbase-upload',
] as const;

const PROGRAM = [installed('pocketbase', 'pocketbase'), '--dev=false', '--automigrate=false'];
const NOTES = '/api/collections/notes/records';
const NOTE = { text: 'A note of a few words' };

/** PocketBase with one collection. `test/services/volumes/install pocketbase` installs it. */
export const POCKETBASE_WORK: WorkKind<(typeof ROWS)[number]> = {
  rows: ROWS,
  prepare: async ({ stack, folder, ports }) => {
    const program = [...PROGRAM, '--dir', `${folder}/pocketbase`];
    const url = `http://127.0.0.1:${ports.direct}`;
    const api = new HttpApi();
    await outputOf(...program, 'superuser', 'create', EMAIL, PASSWORD);
    const server = startServer(stack, [...program, 'serve', '--http', new URL(url).host]);
    await untilServing(server, () => api.send('GET', `${url}/api/health`));
    await createCollection(url);
    const { id } = await api.json<{ id: string }>('POST', url + NOTES, NOTE);

    let notes = 1;
    const adding = (request: Buffer, clients: number, port: number): WorkRow => ({
      run: async (ms) => {
        const done = await repeatRequest(request, { port, clients, ms });
        notes += done.count;
        return done;
      },
      check: async () => {
        const { totalItems } = await api.json<{ totalItems: number }>('GET', url + NOTES);
        assert.equal(totalItems, notes);
      },
    });
    const form = new FormData();
    form.set('file', new Blob([randomBytes(1_048_576)]), 'upload.bin');
    const write = await posting(Response.json(NOTE));
    const read = requestBytes(`GET ${NOTES}/${id}`);
    return {
      'pocketbase-1': adding(write, 1, ports.direct),
      'pocketbase-16': adding(write, 16, ports.direct),
      'pocketbase-16-proxy': adding(write, 16, ports.proxy),
      'pocketbase-read': {
        run: (ms) => repeatRequest(read, { port: ports.direct, clients: 1, ms }),
      },
      'pocketbase-upload': adding(await posting(new Response(form)), 1, ports.direct),
    };
  },
};

async function createCollection(url: string): Promise<void> {
  const login = `${url}/api/collections/_superusers/auth-with-password`;
  const credentials = { identity: EMAIL, password: PASSWORD };
  const { token } = await new HttpApi().json<{ token: string }>('POST', login, credentials);
  const fields = ['text', 'file'].map((type) => ({ name: type, type }));
  const collection = { name: 'notes', fields, createRule: '', viewRule: '', listRule: '' };
  await new HttpApi({ authorization: token }).send('POST', `${url}/api/collections`, collection);
}

async function posting(body: Response): Promise<Buffer> {
  const type = String(body.headers.get('content-type'));
  return requestBytes(`POST ${NOTES}`, type, new Uint8Array(await body.arrayBuffer()));
}
