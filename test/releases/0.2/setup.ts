// What make.ts and the tests share: the command lines, and the requests that read the data.

import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { DatabaseSync } from 'node:sqlite';
import { text } from 'node:stream/consumers';

import type * as craq from '../../../src/programs/key-value/index.ts';
import type * as client from '../../../src/sdk/remote/index.ts';
import type { Program } from '../../cluster/program.ts';
import { restoreData } from '../data.ts';
import { address, type Site } from '../site.ts';

/** Node `n` has the id and directory `nN`, and serves HTTP at `address(n)`. */
export const VOTERS: readonly number[] = [1, 2, 3];
export const WITNESS = 4;
export const REPLICA = 5;
/** The address of the sink's receiver. */
export const RECEIVER = 15;
export const PASSWORD = 'correct-horse';
export const STORES: readonly string[] = ['sqlite', 'lmdb', 'memory'];

export const CITIES = 'SELECT * FROM city ORDER BY name';
/** The options of `connect()`. The addresses that nodes advertise are not valid in this process. */
export const CLIENT = { user: 'root', password: 'correct-horse', discover: false } as const;

export type Client = typeof client;
export type Craq = typeof craq;
export type Rows = readonly (readonly unknown[])[];

/** An event of a change stream. */
export interface Transaction {
  readonly id: string;
  readonly time: number;
  readonly changes: readonly unknown[];
}

/** Unpacks kept data into a new site, and returns what the release answered before it stopped. */
export function restore<Expected>(name: string): Promise<[Site, Expected]> {
  return restoreData('0.2', name);
}

export function startNode(site: Site, n: number, command: string = 'serve'): Program {
  const role = { [WITNESS]: 'witness', [REPLICA]: 'replica' }[n];
  const line = [
    `${command} --id n${n} --data n${n} --http ${address(n)} --peer ${address(5 + n)}`,
    `--join ${VOTERS.map((voter) => address(5 + voter)).join()} --cluster-secret ${'s'.repeat(32)}`,
    role === undefined ? '--bootstrap-expect 3' : `--role ${role}`,
    '--election-timeout 3s',
  ];
  return site.start(line.join(' ').split(' '));
}

export function startSidecar(site: Site, n: number): Program {
  return startNode(site, n, `sidecar --db app${n}.db --shards 2`);
}

/** Starts the coordinator if `n` is 0, and otherwise a node with one of `STORES`. */
export function startCraq(site: Site, n: number): Program {
  const role = n === 0 ? 'coordinator' : `node -c ${address(0)} -store ${STORES[n - 1]}`;
  return site.start(`craq ${role} -a ${address(n)} -f n${n}`.split(' '));
}

export function startResqlite(site: Site, n: number): Program {
  const nodes = [n, ...VOTERS.filter((other) => other !== n)].map(address);
  return site.start(['resqlite', `-nodes=${nodes.join()}`, `-data=n${n}`]);
}

/** Returns what `quorlite craq client` prints, without the time. Node `n` answers reads. */
export async function askCraq(site: Site, n: number, line: string): Promise<string> {
  const args = `craq client -c ${address(0)} -n ${address(n)} ${line}`.split(' ');
  return (await site.run(args)).stderr.replaceAll(/^\S+ \S+ /gm, '');
}

/** Returns what the client of `quorlite resqlite` prints for a script. */
export async function askResqlite(site: Site, script: string): Promise<string> {
  return (await site.run(['resqlite', `-server=${VOTERS.map(address).join()}`], script)).stdout;
}

export function login(user: string): { authorization: string } {
  return { authorization: `Basic ${btoa(`${user}:${PASSWORD}`)}` };
}

export async function write(site: Site, database: string, ...sql: string[]): Promise<void> {
  await site.json(1, `POST /db/execute?db=${database}&transaction`, sql);
}

/** Returns the schema and the rows of a database, as node `n` has them. */
export async function contentOf(site: Site, n: number, database: string): Promise<unknown> {
  const { results } = await site.json<{ results: { values?: Rows }[] }>(
    n,
    `POST /db/query?db=${database}&level=linearizable`,
    [
      "SELECT sql FROM sqlite_schema WHERE name NOT LIKE 'sqlite_stat%' ORDER BY name",
      'SELECT id, quote(value), parent FROM item ORDER BY id',
      "SELECT rowid FROM search WHERE search MATCH 'row' ORDER BY rowid",
      'PRAGMA user_version',
    ],
  );
  const [schema = [], items = [], found = [], version] = results.map(({ values }) => values);
  const digest = (rows: Rows): string =>
    `${rows.length} rows, ${createHash('sha256').update(JSON.stringify(rows)).digest('hex')}`;
  const last = items.at(-1)?.[1];
  return {
    schema: digest(schema),
    items: digest(items),
    found: digest(found),
    last,
    userVersion: version?.[0]?.[0],
  };
}

/** Reads the change stream of `main` from node `n`, up to the transaction with the text `last`. */
export async function changesOf(site: Site, n: number, since: string): Promise<Transaction[]> {
  const signal = AbortSignal.timeout(60_000);
  const response = await site.fetch(n, `GET /db/changes?since=${since}`, { signal });
  let events = '';
  for await (const piece of response.body?.pipeThrough(new TextDecoderStream()) ?? []) {
    events += piece;
    if (/"last".*\n\n/.test(events))
      return [...events.matchAll(/^data: (.*)\n/gm)].map(([, data = '']) => JSON.parse(data));
  }
  throw new Error(`The stream ended with status ${response.status}: ${events}`);
}

/** Starts the sink's receiver. It collects the ids of the transactions that are posted to it. */
export async function receive(site: Site): Promise<Disposable & { readonly ids: Set<string> }> {
  const ids = new Set<string>();
  const server = createServer((request, response) => {
    const take = (body: string): void => {
      for (const [, id = ''] of body.matchAll(/"id":"([^"]+)"/g)) ids.add(id);
      response.end();
    };
    text(request).then(take, () => response.destroy());
  });
  await once(server.listen(site.port(RECEIVER), '127.0.0.1'), 'listening');
  return { ids, [Symbol.dispose]: () => server.close().closeAllConnections() };
}

/** Runs SQL on a file with plain SQLite, and returns the rows of the last statement. */
export function onFile(file: string, ...statements: readonly string[]): Rows {
  using database = new DatabaseSync(file, { timeout: 60_000 });
  const results = statements.map((sql) => database.prepare(sql).all());
  return results.at(-1)?.map((row) => Object.values(row)) ?? [];
}

/** Asserts that these nodes have the same pages of a database. */
export async function assertEqualNodes(
  site: Site,
  database: string,
  nodes: readonly number[],
): Promise<void> {
  const hashes = await site.eventually(async () => {
    const response = await site.fetch(1, `POST /verify?full&db=${database}`);
    const report = (await response.json()) as { nodes: { id: string; hash?: string }[] };
    const found = nodes.map((n) => report.nodes.find(({ id }) => id === `n${n}`)?.hash);
    assert.ok(found.every(Boolean), JSON.stringify(report));
    return found;
  });
  assert.equal(new Set(hashes).size, 1, `${database}: ${hashes.join()}`);
}
