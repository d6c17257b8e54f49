// Tier: long

/**
 * Overloads a node that has 256 MiB in several ways. It must refuse what does not fit, stay below
 * its budget, and serve again afterwards. `OVERLOAD_SECONDS` sets the duration of each kind.
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { connect } from 'node:net';
import { test } from 'node:test';
import { setTimeout as pause } from 'node:timers/promises';

import { findFreePorts } from '../../src/base/net/free-ports.ts';
import { localCluster } from '../../src/cli/processes.ts';
import { until } from '../cluster/nodes.ts';
import { repetitions } from '../soak.ts';
import { FaultCluster, STABLE_LEADER } from './cluster.ts';
import { isAcknowledged, numberIn, read, send, write } from './sql.ts';

const BUDGET_MIB = 256;
const OVERLOAD_MS = 1000 * Number(process.env['OVERLOAD_SECONDS'] ?? 1);
const DATABASES = 24;
const ROWS = 'WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT';
const LARGE_READ = `${ROWS} 7500) SELECT printf('%01000d', i) FROM n`;
/** Each sort has 60 MB. Its time depends on the number of rows, and its memory does not. */
const SORT_ROWS = repetitions({ usual: 75_000, soak: 300_000 });
const SORT = `${ROWS} ${SORT_ROWS}) SELECT count(DISTINCT randomblob(${60e6 / SORT_ROWS})) FROM n`;
/** Even four sorts would exceed the budget if the node kept them in memory. */
const SORT_CLIENTS = repetitions({ usual: 4, soak: 8 });
const MANY_VALUES = JSON.stringify(Array.from({ length: 30_000 }, () => ['SELECT ?,?,?', 1, 2, 3]));

/** The memory that a container is charged for and cannot give back, in MiB. */
function ownMebibytes(pid: number | null): number {
  const status = readFileSync(`/proc/${pid}/status`, 'latin1');
  const sizes = [...status.matchAll(/Rss(?:Anon|Shmem):\s+(\d+)/g)];
  return sizes.reduce((sum, [, size]) => sum + Number(size), 0) / 1024;
}

test(`a node with ${BUDGET_MIB} MiB refuses overload, and stays within them`, async (t) => {
  const args = [...STABLE_LEADER, '--memory', `${BUDGET_MIB}MiB`];
  await using cluster = await FaultCluster.start(async (directory) =>
    localCluster({ directory, ports: await findFreePorts(2), args }),
  );
  const url = cluster.url(0);
  assert(isAcknowledged(await write(url, ['CREATE TABLE t(x)'])));
  for (let at = 0; at < DATABASES; at++) {
    assert((await fetch(`${url}/databases/d${at}`, { method: 'PUT' })).ok);
    assert(
      isAcknowledged(await send(`${url}/db/execute?db=d${at}`, '["CREATE TABLE t(x)"]', 60_000)),
    );
  }
  const written = { rows: 0 };
  const kinds = kindsOfLoad(url, written);
  let peak = 0;
  using _ = setInterval(() => (peak = Math.max(peak, ownMebibytes(cluster.node(0).pid))), 5);
  const all = new Set<number>();
  for (const [kind, [clients, request]] of Object.entries(kinds)) {
    const [statuses, endMs] = [new Map<number, number>(), performance.now() + OVERLOAD_MS];
    peak = 0;
    const repeat = async (_: unknown, client: number): Promise<void> => {
      do {
        const status = await request(client);
        statuses.set(status, (statuses.get(status) ?? 0) + 1);
        all.add(status);
        if (status !== 200) await pause(100);
      } while (performance.now() < endMs);
    };
    await Promise.all(Array.from({ length: clients }, repeat));
    t.diagnostic(`${kind}: at most ${peak.toFixed(0)} MiB, statuses ${[...statuses].join(' ')}`);
    assert(peak < BUDGET_MIB, `${kind} took ${peak} MiB`);
  }
  // A client that sends slowly while memory is short gets 408.
  all.delete(408);
  assert.deepEqual(all, new Set([200, 503]));
  const count = async () => {
    await pause(100);
    return numberIn(await read(url, 'strong', 'SELECT count(*) FROM t'));
  };
  assert.equal(await until('an answer', count, 120_000), written.rows);
});

test('closed databases give their address space back, also on worker threads', async () => {
  await using cluster = await FaultCluster.start(async (directory) =>
    localCluster({ directory, ports: await findFreePorts(2), args: STABLE_LEADER }),
  );
  const url = cluster.url(0);
  // A database reserves a little less than 1 GiB in one piece, which nothing else does.
  const reservations = (): number =>
    readFileSync(`/proc/${cluster.node(0).pid}/maps`, 'latin1')
      .matchAll(/^(\w+)-(\w+) ---p/gm)
      .map(([, from, to]) => (Number(`0x${to}`) - Number(`0x${from}`)) / 2 ** 30)
      .filter((gibibytes) => gibibytes > 0.99 && gibibytes < 1.2)
      .toArray().length;
  const long = JSON.stringify([`${ROWS} 100000) SELECT count(*) FROM n`]);
  const names = Array.from({ length: 12 }, (_, at) => `d${at}`);
  const before = reservations();
  for (const name of names) {
    assert((await fetch(`${url}/databases/${name}`, { method: 'PUT' })).ok);
    assert.equal((await send(`${url}/db/query?db=${name}`, long, 60_000)).status, 200);
  }
  assert(reservations() > before + 4);
  for (const name of names)
    assert((await fetch(`${url}/databases/${name}`, { method: 'DELETE' })).ok);
  await until('the release', () => reservations() <= before + 2 || null, 60_000);
});

/** For each kind of load, its number of clients and a request that returns its status. */
type Kinds = Record<string, [clients: number, request: (client: number) => Promise<number>]>;

function kindsOfLoad(url: string, written: { rows: number }): Kinds {
  const post = async (path: string, body: string): Promise<number> =>
    (await send(url + path, body, 120_000)).status;
  const query = (sql: string): Promise<number> => post('/db/query', JSON.stringify([sql]));
  const insert = async (body: string): Promise<number> => {
    const answer = await send(`${url}/db/execute`, body, 120_000);
    if (isAcknowledged(answer)) written.rows++;
    return answer.status;
  };
  const stall = async (request: string): Promise<number> => {
    const socket = connect(Number(new URL(url).port), '127.0.0.1').on('error', () => {});
    socket.write(request);
    await pause(OVERLOAD_MS);
    socket.destroy();
    return 200;
  };
  const largeInsert = JSON.stringify([['INSERT INTO t VALUES(?)', 'é'.repeat(3_500_000)]]);
  const head = 'HTTP/1.1\r\nHost: localhost\r\n';
  const unread = `GET /db/query?q=${encodeURIComponent(LARGE_READ)} ${head}\r\n`;
  const unsent = `POST /db/query ${head}Content-Length: 999999\r\n\r\n${' '.repeat(500_000)}`;
  const spread = JSON.stringify(Array(200).fill('INSERT INTO t VALUES(randomblob(3000))'));
  const kinds: Kinds = {
    'large results': [16, () => query(LARGE_READ)],
    'results that nobody reads': [32, () => stall(unread)],
    'large values': [16, () => insert(largeInsert)],
    'many values': [16, () => post('/db/execute?transaction', MANY_VALUES)],
    'bodies that never end': [500, () => stall(unsent)],
    sorts: [SORT_CLIENTS, () => query(SORT)],
    'many databases': [DATABASES, (client) => post(`/db/execute?db=d${client}`, spread)],
  };
  const mixed = Object.values(kinds).filter(([clients]) => clients < 100);
  kinds['all at once'] = [
    SORT_CLIENTS * mixed.length,
    (client) => mixed[client % mixed.length]?.[1](client % 8) ?? pause(0, 0),
  ];
  return kinds;
}
