import assert from 'node:assert/strict';
import { once } from 'node:events';
import fs from 'node:fs';
import { test } from 'node:test';
import { Worker } from 'node:worker_threads';

import { serveDescriptorReads } from './descriptor-pool.ts';

/** Asks until it has an answer, and never reaches its event loop, like a kernel thread. */
const ASK = `
const { parentPort, workerData } = require('node:worker_threads');
const reader = new (require(workerData.module).DescriptorReader)(workerData.link);
let infos;
while ((infos = reader.read(process.pid)) === null)
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 20);
const found = infos.filter(({ ino }) => ino === workerData.ino);
parentPort.postMessage([found.length, reader.slowdown]);`;

const skip = process.platform !== 'linux' && 'it needs /proc';

for (const [count, way] of [
  [3, 'pool'],
  [200, 'worker'],
] as const)
  test(`read() finds ${count} descriptors of a file through the ${way}`, { skip }, async () => {
    using files = new DisposableStack();
    for (let at = 0; at < count; at++)
      files.adopt(fs.openSync(import.meta.filename, 'r'), fs.closeSync);
    const link = serveDescriptorReads();
    const module = `${import.meta.dirname}/descriptor-reader.ts`;
    const workerData = { link, module, ino: fs.statSync(import.meta.filename).ino };
    const worker = new Worker(ASK, { eval: true, workerData, transferList: [link.port] });
    const answers: unknown = await once(worker, 'message');
    await worker.terminate();
    assert.deepEqual(answers, [[count, way === 'pool' ? 4 : 1]]);
  });
