/** The entry point of worker threads, which run SQL that would block the main event loop. */

import { flushCompileCache } from 'node:module';
import { parentPort, workerData } from 'node:worker_threads';

import { must } from '../../base/pure/assert.ts';
import { checkMemory } from '../../base/system/memory-watch.ts';
import { loadFunctions } from '../../sqlite/functions/load.ts';
import { MainFileReader } from '../../sqlite/pages/main-file-reader.ts';
import { failureOf } from './failure.ts';
import { LongRunner } from './long-runner.ts';
import type { LongBackup, LongRead, LongWrite, Written } from './long-work.ts';
import type { WorkerData } from './threaded-work.ts';
import type { Answered, Asked } from './threads.ts';

/**
 * The target size of a log entry. Large writes are split into entries of this size, so that sending
 * or applying one does not delay heartbeats and other events.
 */
const ENTRY_BYTES = 1_048_576;

const port = must(parentPort, () => 'This module must be started as a worker');
const { main, functions, ...data } = workerData as WorkerData;
const runner = new LongRunner({
  ...data,
  functions: functions === null ? [] : await loadFunctions(functions),
  base: new MainFileReader(main),
  entryBytes: ENTRY_BYTES,
  clock: { now: () => performance.now(), calendar: () => Date.now() },
  timeZone: 'system',
});

checkMemory();
port.on('message', (asked: Asked<LongRead | LongWrite | LongBackup>) => {
  let answered: Answered<Uint8Array | Written>;
  try {
    answered = { result: run(asked) };
  } catch (error) {
    const { code, message: text } = failureOf(error);
    answered = { code, error: text };
  }
  port.postMessage(answered, 'result' in answered ? transferable(answered.result) : []);
  checkMemory();
});

function run({
  message,
  timeoutMs,
}: Asked<LongRead | LongWrite | LongBackup>): Uint8Array | Written {
  switch (message.kind) {
    case 'read':
      return runner.read(message, timeoutMs);
    case 'write':
      return runner.write(message, timeoutMs, onExecuted);
    case 'backup':
      return runner.backup(message);
  }
}

function onExecuted(): void {
  port.postMessage('nearly done' satisfies Answered<Written>);
}

/** Returns the buffers that can be transferred to the main thread instead of copied. */
function transferable(result: Uint8Array | Written): ArrayBuffer[] {
  const parts =
    'bodies' in result
      ? [...(result.bodies ?? []), ...(result.rows ?? [])].map(({ bytes }) => bytes)
      : [result];
  // Transferring a buffer makes it unusable on this thread, so skip those that other code may use:
  // slices of Node's buffer pool, and the shared empty array `NO_BYTES`.
  return parts
    .filter(({ buffer, byteLength }) => byteLength > 0 && buffer.byteLength === byteLength)
    .map(({ buffer }) => buffer as ArrayBuffer);
}

// Save this thread's compile cache now, because it would be lost if the process were killed.
flushCompileCache();
port.postMessage('started' satisfies Answered<Written>);
