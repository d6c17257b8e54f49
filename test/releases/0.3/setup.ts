// What make.ts and the tests share: the command lines, and the requests that read the data. The
// nodes have the numbers and roles that they have in the data of 0.2.

import assert from 'node:assert/strict';
import { hash } from 'node:crypto';
import { rmSync } from 'node:fs';
import { pathToFileURL } from 'node:url';

import type { Program } from '../../cluster/program.ts';
import { onFile, type Rows } from '../0.2/setup.ts';
import { restoreData } from '../data.ts';
import { address, type Site } from '../site.ts';

export * from '../0.2/setup.ts';

/** The keys of the encrypted archive. The new one has replaced the old one. */
export const KEYS: Record<'old' | 'new', string> = { old: 'o'.repeat(32), new: 'n'.repeat(32) };

/** Searches that use each of the vector indexes. */
export const SEARCHES: readonly string[] = [
  ...['by_cosine', 'by_l2', 'by_sign', 'of_even'].map(
    (index) => `SELECT id FROM vector_top_k('${index}', vector('[1,-2,3,-4,5,-6,7,-8]'), 3)`,
  ),
  `SELECT id FROM vector_top_k('by_bytes', vector8('[1,-2,3,-4,5,-6,7,-8]'), 3)`,
  `SELECT vector_extract(wide), vector_extract(bytes), vector_extract(bits) FROM note WHERE id = 7`,
];

const CONTENT = `SELECT
  (SELECT value FROM item ORDER BY id DESC),
  (SELECT group_concat(id || quote(value) ORDER BY id) FROM item),
  (SELECT group_concat(sql ORDER BY name) FROM sqlite_schema WHERE name NOT LIKE 'sqlite_stat%'),
  (SELECT user_version FROM pragma_user_version)`;

/** The state of a database after a commit. */
export interface State {
  readonly index: number;
  /** A time after that commit, and before the next one. */
  readonly time: string;
  /** The text of its last row, and a hash of its schema and rows. */
  readonly content: string;
}

/** Moments, each with the database in which to look for it and the content that it must have. */
export type Moments = readonly (readonly [name: string, at: string, content: string])[];

/** The contents of databases, by name. */
export type Contents = Readonly<Record<string, string>>;

/** An event of a change stream. */
export interface Change {
  readonly id: string;
  readonly changes: readonly { readonly after?: { readonly value?: unknown } }[];
}

/** Unpacks kept data, and sets the clock to a minute after it was written. */
export async function restore<Expected extends { readonly endMs: number }>(
  name: string,
): Promise<[Site, Expected]> {
  const [site, expected] = await restoreData<Expected>('0.3', name);
  site.setClock(expected.endMs + 60_000);
  return [site, expected];
}

/** Starts node `n` as a cluster of its own, with the directory `data`. */
export function startAlone(site: Site, n: number, data: string, ...more: string[]): Program {
  const line = `serve --id ${data} --data ${data} --http ${address(n)} --peer ${address(5 + n)}`;
  return site.start([...line.split(' '), ...more]);
}

export async function stop(...nodes: readonly Program[]): Promise<void> {
  for (const node of nodes) node.signal('SIGTERM');
  for (const node of nodes) assert.equal((await node.ended()).code, 0, node.stderr);
}

export function archiveOf(site: Site): string {
  return pathToFileURL(site.path('archive')).href;
}

/** Returns the rows of each statement, from node `n`. */
export async function query(
  site: Site,
  database: string,
  statements: readonly string[],
  n = 1,
): Promise<Rows[]> {
  const line = `POST /db/query?db=${database}&level=linearizable`;
  const { results } = await site.json<{ results: { values?: Rows }[] }>(n, line, statements);
  return results.map(({ values = [] }) => values);
}

export async function contentOf(site: Site, database: string, n = 1): Promise<string> {
  const [rows = []] = await query(site, database, [CONTENT], n);
  return describe(rows);
}

export function contentOfFile(file: string): string {
  return describe(onFile(file, CONTENT));
}

/** Returns the contents of all databases that have the table `item`. */
export function contentsOf(site: Site, n = 1): Promise<Contents> {
  return site.eventually(async () => {
    const { databases } = await site.json<{ databases: { name: string }[] }>(n, 'GET /databases');
    const contents: Record<string, string> = {};
    for (const { name } of databases.filter((one) => one.name !== 'quorlite-replicas'))
      contents[name] = await contentOf(site, name, n);
    return contents;
  });
}

/** Returns the content that `quorlite restore` gives. Without `at`, it is the last one. */
export async function archivedContent(site: Site, name: string, at?: string): Promise<string> {
  const file = site.path(`restored-${crypto.randomUUID()}.db`);
  const moment = at === undefined ? [] : ['--at', at];
  await site.call(['restore', file, '--from', archiveOf(site), '--db', name, ...moment]);
  const content = contentOfFile(file);
  rmSync(file);
  return content;
}

/** Appends a row with the text `value`, in one transaction with `more`. */
export async function commit(
  site: Site,
  database: string,
  value: string,
  ...more: readonly string[]
): Promise<State> {
  const { raft_index: index } = await site.json<{ raft_index: number }>(
    1,
    `POST /db/execute?db=${database}&transaction&raft_index`,
    [...more, ['INSERT INTO item (value) VALUES (?)', value]],
  );
  const content = await contentOf(site, database);
  return { index, time: await timeBetween(site), content };
}

/** Returns a time that is later than all requests so far, and earlier than the next. */
export async function timeBetween(site: Site): Promise<string> {
  const timeMs = site.nowMs() + 5;
  await site.eventually(() => assert.ok(site.nowMs() > timeMs + 5));
  return new Date(timeMs).toISOString();
}

/** Reads a change stream from node `n`, up to the row with the text `last`. */
export async function changesOf(site: Site, n: number, parameters: string): Promise<Change[]> {
  const signal = AbortSignal.timeout(60_000);
  const response = await site.fetch(n, `GET /db/changes?${parameters}`, { signal });
  let events = '';
  for await (const piece of response.body?.pipeThrough(new TextDecoderStream()) ?? []) {
    events += piece;
    if (/"last".*\n\n/.test(events))
      return [...events.matchAll(/^data: (.*)\n/gm)].map(([, data = '']) => JSON.parse(data));
  }
  throw new Error(`The stream ended with status ${response.status}: ${events}`);
}

/** Returns the saved conflicts of sidecar `n`. */
export async function conflictsOf(site: Site, n: number): Promise<Record<string, unknown>[]> {
  const { stdout } = await site.run(['sidecar-conflicts', '--db', `app${n}.db`, '--json']);
  return stdout.split('\n').flatMap((line) => (line === '' ? [] : [JSON.parse(line)]));
}

function describe(rows: Rows): string {
  return `${String(rows[0]?.[0])} (${hash('sha256', JSON.stringify(rows)).slice(0, 16)})`;
}
