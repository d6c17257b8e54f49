// node bench/replicas.ts: measures what replicas in clients cost one node.

import { setTimeout as pause } from 'node:timers/promises';

import { findFreePorts } from '../src/base/net/free-ports.ts';
import { ByteReader, ByteWriter } from '../src/base/pure/bytes.ts';
import { localCluster } from '../src/cli/processes.ts';
import { connect } from '../src/sdk/remote/index.ts';
import { FaultCluster } from '../test/fault/cluster.ts';
import { readCpuMicroseconds } from './cpu.ts';

const SIZES_MB = [10, 1000];
const SYNCS = 500;
const WAITING = 1000;
/** The longest wait that a node grants. The measurement includes the renewal of each request. */
const WAIT_MS = 60_000;

await using cluster = await FaultCluster.start(async (directory) =>
  localCluster({ directory, ports: await findFreePorts(2), args: [] }),
);
await using db = connect({ nodes: [cluster.url(0)] });
const cpuMs = (): number => (readCpuMicroseconds(cluster.node(0).pid ?? 0) ?? NaN) / 1000;

await db.execute('CREATE TABLE t (id INTEGER PRIMARY KEY, n, v)');
let [megabytes, revision] = [0, ''];
for (const size of SIZES_MB) {
  for (; megabytes < size; megabytes += 10)
    await db.execute(`WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 2500)
      INSERT INTO t (n, v) SELECT 0, zeroblob(4000) FROM n`);
  await fetch(`${cluster.url(0)}/snapshot`, { method: 'POST' });
  ({ revision } = await pull(revision, 0));
  const rounds = async (syncs: boolean): Promise<{ ms: number; bytes: number }> => {
    const before = cpuMs();
    let bytes = 0;
    for (let round = 1; round <= SYNCS; round++) {
      const id = 1 + ((round * 7919) % (250 * size));
      await db.execute('UPDATE t SET n = 2 + (n + 1) % 100 WHERE id = ?', [id]);
      if (!syncs) continue;
      const pulled = await pull(revision, 0);
      [revision, bytes] = [pulled.revision, Math.max(bytes, pulled.bytes)];
    }
    return { ms: (cpuMs() - before) / SYNCS, bytes };
  };
  await rounds(true);
  const [both, alone] = [await rounds(true), await rounds(false)];
  console.log(`${size} MB: a sync after one write sends at most ${both.bytes} bytes`);
  console.log(`  CPU: ${both.ms.toFixed(2)} ms for both, ${alone.ms.toFixed(2)} ms for the write`);
}

({ revision } = await pull(revision, 0));
const waiters = Array.from({ length: WAITING }, async () => {
  while ((await pull(revision, WAIT_MS)).revision === revision);
});
await pause(10_000);
const idle = cpuMs();
await pause(WAIT_MS);
const woken = cpuMs();
const share = (100 * (woken - idle)) / WAIT_MS;
console.log(`${WAITING} waiting replicas: ${share.toFixed(1)} % of a core`);
await db.execute('UPDATE t SET n = -1 WHERE id = 1');
await Promise.all(waiters);
console.log(`One write to all of them: ${cpuMs() - woken} ms of CPU`);

/** Pulls as Turso's client does, but keeps no page. */
async function pull(from: string, waitMs: number): Promise<{ revision: string; bytes: number }> {
  const body = new ByteWriter().u8(26).text(from).u8(32).varint(waitMs).copy();
  const response = await fetch(`${cluster.url(0)}/pull-updates`, { method: 'POST', body });
  if (!response.ok) throw new Error(await response.text());
  let [head, bytes] = [Buffer.alloc(0), 0];
  for await (const piece of response.body as AsyncIterable<Uint8Array>) {
    if (head.length < 128) head = Buffer.concat([head, piece]);
    bytes += piece.length;
  }
  return { revision: new ByteReader(head, 2).text(), bytes };
}
