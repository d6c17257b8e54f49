// node --expose-gc bench/volume/terabyte.ts [--files 64] [--blobs 65536] [--blob-mib 16]
// Measures the bookkeeping of a large volume on one real node. The folder's database gets the rows
// of those files. The blobs have no files: the collector gets the listings that they would give.

import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { parseArgs } from 'node:util';

import { intercept } from '../../sim/cluster/intercept.ts';
import { localFolder, VOLUME } from '../../sim/cluster/volume/folders.ts';
import { must } from '../../src/base/pure/assert.ts';
import { silentLogger } from '../../src/base/pure/logger.ts';
import { resolveOptions } from '../../src/cli/options/table.ts';
import { serveOptions } from '../../src/cli/serve/options.ts';
import { settingsOf } from '../../src/cli/serve/serve.ts';
import { metadataDatabaseOf } from '../../src/cluster/catalog/names.ts';
import { shardOf } from '../../src/database/blobs/blob-set.ts';
import { BlobFiles } from '../../src/database/blobs/files.ts';
import { blobIdOf } from '../../src/database/blobs/format.ts';
import { assembleNode } from '../../src/node/assemble.ts';
import { PAGE_BYTES } from '../../src/sqlite/pages/base-file.ts';
import { BlobCollection } from '../../src/volume/store/blobs/collection.ts';
import type { VolumeStore } from '../../src/volume/store/store.ts';
import { ADD_BLOBS } from '../../src/volume/tables/extents.ts';

const MIB = 1_048_576;
const TOKEN = '0123456789abcdef';
const SHARD_BLOBS = 4096;
const BATCH_BLOBS = 20_000;

const { values } = parseArgs({
  options: {
    files: { type: 'string', default: '64' },
    blobs: { type: 'string', default: '65536' },
    'blob-mib': { type: 'string', default: '16' },
  },
});
const blobs = Number(values.blobs);
const blobBytes = Number(values['blob-mib']) * MIB;
const blobsPerFile = Math.ceil(blobs / Number(values.files));
const collectGarbage = must(globalThis.gc, () => 'Run node with --expose-gc');

using directory = mkdtempDisposableSync(`${tmpdir()}/terabyte-`);
const given = { flags: { data: directory.path }, env: {}, envPrefix: 'NONE_', file: null };
const node = await assembleNode({
  ...settingsOf(resolveOptions(serveOptions, given), silentLogger),
  http: null,
  peerAddress: null,
  volumeFolders: new Map([[VOLUME, localFolder(false)]]),
});
try {
  await node.entered;
  await inTenure(measureVolume);
} finally {
  await node.stop();
}

async function measureVolume(open: () => Promise<VolumeStore>): Promise<void> {
  const round = Promise.withResolvers<BlobCollection>();
  const run = Reflect.get(BlobCollection.prototype, 'run');
  // For the node, its first round never ends. So the measured one is the only one.
  using _held = intercept(BlobCollection.prototype, 'run', () => {
    return function (this: BlobCollection): Promise<void> {
      round.resolve(this);
      return new Promise(() => {});
    };
  });
  const first = await open();
  await fill(first);
  const bytes = (await first.metadata.pageCount()) * PAGE_BYTES;
  console.log(`folder's database: ${(bytes / MIB).toFixed(1)} MiB`);
  await (await node.databases.find(metadataDatabaseOf(VOLUME))).compact();
  first.close();
  await measure('start of a term', async () => {
    const store = await open();
    const { usage } = await store.start();
    console.log(`${usage.inodes - 1} files with ${(usage.bytes / MIB ** 2).toFixed(2)} TiB`);
    store.close();
  });
  simulateListings();
  const collection = await round.promise;
  await measure('round of the collector', () => run.call(collection));
  console.log(`${collection.work} rows and files in that round`);
}

/** Calls `use` where the node would open its volumes for an application. */
async function inTenure(use: typeof measureVolume): Promise<void> {
  const { volumes } = await node.application.share();
  const ending = new AbortController();
  const { promise: used, resolve } = Promise.withResolvers<void>();
  const supervising = node.application.supervise(
    {
      runsEverywhere: false,
      cutOffMs: 600_000,
      stopMs: 0,
      restarts: 0,
      check: () => volumes.check(),
      begin: (tenure, signal) => {
        const opening = { tenure, signal, onNotice: () => {} };
        resolve(use(async () => (await volumes.open(opening))[0] as VolumeStore));
        return used.finally(() => ending.abort());
      },
      start: () => Promise.reject(new Error('The benchmark has no application')),
    },
    ending.signal,
  );
  await Promise.all([used, supervising]);
}

async function fill({ metadata: folder }: VolumeStore): Promise<void> {
  const timeNs = BigInt(Date.now()) * 1_000_000n;
  await folder.change(ADD_BLOBS);
  for (let from = 0; from < blobs; from += BATCH_BLOBS) {
    const rows = `WITH n(i) AS (SELECT ${from} UNION ALL SELECT i + 1 FROM n
        LIMIT ${Math.min(BATCH_BLOBS, blobs - from)}),
      part AS (SELECT format('${TOKEN}-%010x', i) AS id, 2 + i / ${blobsPerFile} AS ino,
        i % ${blobsPerFile} * ${blobBytes} AS start, i FROM n)`;
    const inserts = [
      `inode SELECT ino, 33188, 1000, 1000, 1, ${blobsPerFile * blobBytes}, 0,
        ${timeNs}, ${timeNs}, ${timeNs}, NULL, NULL, NULL FROM part WHERE start = 0`,
      `entry SELECT 1, CAST(format('upload-%09d.jpg', ino) AS BLOB), ino FROM part WHERE start = 0`,
      `blob SELECT id, ${blobBytes}, random() & 0xffffffff, 0, i, NULL, ino FROM part`,
      `extent SELECT ino, start, start + ${blobBytes}, id, 0 FROM part`,
    ];
    await folder.change(inserts.map((insert) => [`${rows} INSERT INTO ${insert}`]));
  }
}

function simulateListings(): void {
  const shards = Array.from({ length: Math.ceil(blobs / SHARD_BLOBS) }, (_, at) =>
    shardOf(blobIdOf(TOKEN, at * SHARD_BLOBS)),
  );
  BlobFiles.prototype.shards = () => shards;
  BlobFiles.prototype.removeIfEmpty = () => {};
  BlobFiles.prototype.list = (shard) => {
    const from = shards.indexOf(shard) * SHARD_BLOBS;
    const length = Math.min(SHARD_BLOBS, blobs - from);
    return Array.from({ length }, (_, at) => blobIdOf(TOKEN, from + at));
  };
}

/** Counts CPU time, also for turns of the event loop, so that a busy machine matters little. */
async function measure(what: string, work: () => Promise<void>): Promise<void> {
  collectGarbage();
  const startMs = msOf(process.cpuUsage());
  const startBytes = process.memoryUsage.rss();
  let mostBytes = startBytes;
  let turnStartMs = msOf(process.threadCpuUsage());
  let longestMs = 0;
  using _sampling = setInterval(() => {
    const nowMs = msOf(process.threadCpuUsage());
    longestMs = Math.max(longestMs, nowMs - turnStartMs);
    turnStartMs = nowMs;
    mostBytes = Math.max(mostBytes, process.memoryUsage.rss());
  }, 1);
  await work();
  const cpu = `${(msOf(process.cpuUsage()) - startMs).toFixed(0)} ms of CPU`;
  const memory = `${((mostBytes - startBytes) / MIB).toFixed(0)} MiB more memory`;
  console.log(`${what}: ${cpu}, longest turn ${longestMs.toFixed(0)} ms, ${memory}`);
}

function msOf({ user, system }: NodeJS.CpuUsage): number {
  return (user + system) / 1000;
}
