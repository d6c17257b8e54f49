// Tier: long

import assert from 'node:assert/strict';
import { randomInt } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { after, test } from 'node:test';

import { until } from '../cluster/nodes.ts';
import { poll } from '../cluster/poll.ts';
import { repetitions } from '../soak.ts';
import { FaultCluster } from './cluster.ts';
import { isAcknowledged, numberIn, read, write } from './sql.ts';

/** The number of database uploads to interrupt. Set `LOADS=50` for a longer run. */
const LOADS = Number(process.env['LOADS'] ?? repetitions({ usual: 2, soak: 8 }));

/**
 * The number of rows in each uploaded file. This makes the file a few megabytes large, so that the
 * test has time to interrupt its upload or replication.
 */
const ROWS = 20_000;

/** How many successful writes the test sends to each node after every restart of the cluster. */
const WRITES = 50;
const RESTARTS = repetitions({ usual: 1, soak: 3 });

const cluster = await FaultCluster.start();
after(() => cluster[Symbol.asyncDispose]());

/** Creates a SQLite file in which every row contains `mark`. */
function makeFile(directory: string, mark: number): Buffer {
  const file = path.join(directory, `load-${mark}.db`);
  const db = new DatabaseSync(file);
  db.exec('CREATE TABLE t(mark INTEGER, filler TEXT)');
  db.exec(`WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ${ROWS})
           INSERT INTO t SELECT ${mark}, hex(randomblob(150)) FROM n`);
  db.close();
  return readFileSync(file);
}

/** Returns whether the file was loaded, or null if the outcome is unknown. */
async function load(url: string, file: Buffer, signal: AbortSignal): Promise<boolean | null> {
  try {
    const response = await fetch(`${url}/db/load`, { method: 'POST', body: file, signal });
    await response.text();
    return response.ok;
  } catch {
    return null;
  }
}

/** Lists the temporary files that database uploads have left in a node's data directory. */
function remains(directory: string): readonly string[] {
  return readdirSync(path.join(directory, 'snapshots')).filter((name) => name.includes('.tmp'));
}

/** Waits until no database upload is in progress and all temporary files are removed. */
async function settled(): Promise<void> {
  await poll('temporary files to be removed', async () => {
    const response = await fetch(`${cluster.url(0)}/databases`);
    if (response.status === 503) return null;
    const { databases } = (await response.json()) as { databases: readonly { id: number }[] };
    const wanted = ['0', ...databases.map(({ id }) => String(id))].sort().join();
    const clean = cluster.nodes.every(({ spec }) => {
      const there = readdirSync(path.join(spec.directory, 'databases')).sort().join();
      return there === wanted && remains(spec.directory).length === 0;
    });
    return clean ? true : null;
  });
}

test(`${LOADS} interrupted loads each leave the old or the complete new content`, async () => {
  let mark = 0;
  const first = makeFile(cluster.directory, 0);
  const startedMs = performance.now();
  assert.equal(await load(cluster.url(0), first, AbortSignal.any([])), true);
  const loadMs = Math.ceil(performance.now() - startedMs);
  for (let next = 1; next <= LOADS; next++) {
    const file = makeFile(cluster.directory, next);
    const at = randomInt(3);
    const client = new AbortController();
    const loading = load(cluster.url(at), file, client.signal);
    const kills = next % 2 === 0;
    // The first abort and the first kill come early, so that they meet their loads.
    const delayMs = randomInt(next <= 2 ? Math.ceil(loadMs / 2) : 1500);
    const interrupt = setTimeout(() => {
      if (kills) cluster.signal(at, 'SIGKILL');
      else client.abort();
    }, delayMs);
    const outcome = await loading;
    clearTimeout(interrupt);
    // If the upload finished before the timer fired, the node is still running, so kill it now.
    if (kills) await cluster.kill(at);
    if (kills) await cluster.restart(at);
    // The cluster may finish installing the uploaded file even after the client has disconnected.
    await settled();
    const seen = await poll('a node to answer', async () => {
      const sql = 'SELECT CASE WHEN min(mark) = max(mark) THEN min(mark) ELSE -1 END FROM t';
      return numberIn(await read(cluster.url((at + 1) % 3), 'linearizable', sql));
    });
    if (outcome === true) assert.equal(seen, next);
    else
      assert(
        seen === mark || seen === next,
        `expected the rows of file ${mark} or ${next}, found ${seen}`,
      );
    mark = seen;
    const written = await poll('a write', async () => {
      const answer = await write(cluster.url(at), [`INSERT INTO t VALUES(${mark}, '')`]);
      return isAcknowledged(answer) ? true : null;
    });
    assert(written);
  }
});

test('after a load, writes made right after a full restart are kept', async () => {
  const file = makeFile(cluster.directory, LOADS + 1);
  assert.equal(await load(cluster.url(0), file, AbortSignal.any([])), true);
  const written: number[] = [];
  for (let round = 0; round < RESTARTS; round++) {
    await cluster.kill(0, 1, 2);
    for (const node of cluster.nodes) node.start();
    const writeFrom = async (url: string, from: number): Promise<void> => {
      let acknowledged = 0;
      let mark = from;
      await until(
        'writes after a restart',
        async () => {
          const answer = await write(url, [`INSERT INTO t VALUES(${++mark}, '')`], 1000);
          if (!isAcknowledged(answer)) return null;
          written.push(mark);
          return ++acknowledged === WRITES ? true : null;
        },
        60_000,
      );
    };
    await Promise.all(cluster.urls.map((url, at) => writeFrom(url, (round * 3 + at + 1) * 1e6)));
    await cluster.ready();
  }
  const sql = `SELECT count(DISTINCT mark) FROM t WHERE mark IN (${written.join()})`;
  assert.equal(numberIn(await read(cluster.url(0), 'linearizable', sql)), written.length);
});
