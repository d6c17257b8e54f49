// Tier: long

/** Tests slow operations on a large database while clients write to another database. */
import assert from 'node:assert/strict';
import { createReadStream, readFileSync } from 'node:fs';
import path from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { Readable } from 'node:stream';
import { test } from 'node:test';
import { setTimeout as pause } from 'node:timers/promises';

import { findFreePorts } from '../../src/base/net/free-ports.ts';
import { localCluster, type NodeSpec } from '../../src/cli/processes.ts';
import { until } from '../cluster/nodes.ts';
import { poll } from '../cluster/poll.ts';
import { repetitions } from '../soak.ts';
import { FaultCluster } from './cluster.ts';
import { isAcknowledged, numberIn, read, write } from './sql.ts';

/**
 * The size of the large database. To measure duration, peak memory and write latency at scale, run
 * `MEGABYTES=1000 node --test test/fault/large.test.ts`.
 */
const MEGABYTES = Number(process.env['MEGABYTES'] ?? 20);

/** A pause to let the disk recover: some disks stay slow for a while after heavy writes. */
const REST_MS = MEGABYTES > 100 ? 20_000 : 0;

/** A measurement needs a write at every moment. */
const WRITE_PAUSE_MS = 'MEGABYTES' in process.env ? 0 : repetitions({ usual: 50, soak: 0 });

/** Creates a SQLite file with incompressible rows. */
function makeFile(directory: string): string {
  const file = path.join(directory, 'large.db');
  const db = new DatabaseSync(file);
  db.exec('CREATE TABLE t(x)');
  db.exec(`WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ${MEGABYTES})
           INSERT INTO t SELECT randomblob(1000000) FROM n`);
  db.close();
  return file;
}

async function post(url: string, body: Readable | null = null): Promise<void> {
  const init = body === null ? {} : { body: Readable.toWeb(body), duplex: 'half' };
  const response = await fetch(url, { method: 'POST', ...init } as RequestInit);
  assert.equal(response.status, 200, await response.text());
}

/** Returns the highest peak memory usage of any node since it started. */
function peakMebibytes(cluster: FaultCluster): number {
  const peaks = cluster.nodes.map(({ pid }) => {
    const status = pid === null ? '' : readFileSync(`/proc/${pid}/status`, 'utf8');
    return Number(/VmHWM:\s+(\d+)/.exec(status)?.[1] ?? 0);
  });
  return Math.round(Math.max(...peaks) / 1024);
}

test(`${MEGABYTES} MB are loaded, saved, forked and sent to a node during writes`, async (t) => {
  // The fourth node joins later.
  const makeSpecs = async (directory: string): Promise<readonly NodeSpec[]> => {
    const ports = await findFreePorts(8);
    const specs = localCluster({
      directory,
      ports: ports.slice(0, 6),
      args: ['--election-timeout', '3s'],
    });
    const [http = 0, peer = 0] = ports.slice(6);
    const addresses = { http: `127.0.0.1:${http}`, peer: `127.0.0.1:${peer}` };
    const args = ['--join', specs.map((spec) => spec.peer).join()];
    const fourth = { id: 'n4', directory: path.join(directory, 'n4'), prefix: [], args };
    return [...specs, { ...fourth, ...addresses }];
  };
  await using cluster = await FaultCluster.start(makeSpecs, 3);
  const file = makeFile(cluster.directory);
  assert(isAcknowledged(await write(cluster.url(0), ['CREATE TABLE w(x)'])));
  const ended = new AbortController();
  let waits: number[] = [];
  const writing = (async (): Promise<void> => {
    for (let count = 0; !ended.signal.aborted; count++) {
      const before = performance.now();
      const answer = await write(cluster.url(count % 3), ['INSERT INTO w VALUES(1)']);
      assert(isAcknowledged(answer), answer.text);
      waits.push(performance.now() - before);
      await pause(WRITE_PAUSE_MS);
    }
  })();
  const step = async (what: string, run: () => Promise<void>): Promise<void> => {
    const rested = performance.now() + REST_MS;
    await until('the pause to end', () => performance.now() >= rested || null, 2 * REST_MS + 1000);
    waits = [];
    const before = performance.now();
    await run();
    const seconds = ((performance.now() - before) / 1000).toFixed(1);
    const [longest, peak] = [Math.round(Math.max(...waits)), peakMebibytes(cluster)];
    t.diagnostic(`${what}: ${seconds} s, peak ${peak} MiB, longest write ${longest} ms`);
  };
  const count = async (at: number, name: string): Promise<number | null> => {
    const url = `${cluster.url(at)}/dev/${name}`;
    return numberIn(await read(url, 'none', 'SELECT count(*) FROM t'));
  };
  await step('load', () => post(`${cluster.url(0)}/databases/large/load`, createReadStream(file)));
  await step('backup', async () => {
    const response = await fetch(`${cluster.url(1)}/db/backup?db=large`);
    let bytes = 0;
    for await (const piece of response.body ?? []) bytes += piece.length;
    assert(bytes >= MEGABYTES * 1e6);
  });
  await step('fork', () => post(`${cluster.url(2)}/databases/large/fork?to=copy`));
  await step('restore', () =>
    post(`${cluster.url(0)}/databases/copy/load`, createReadStream(file)),
  );
  await step('a new node', async () => {
    cluster.node(3).start();
    await cluster.ready(3);
    await poll(
      'the new node to catch up',
      async () => ((await count(3, 'copy')) === MEGABYTES ? true : null),
      600_000,
    );
  });
  ended.abort();
  await writing;
  assert.equal(await count(0, 'large'), MEGABYTES);
});
