/**
 * Reads what /proc says about other processes, on a thread of its own. Such a read waits while the
 * process starts a program, which closes its files. On a volume, closing a file waits for the node.
 * So the read must block neither the main thread nor the pool that syncs the log.
 */

import { must } from '../base/pure/assert.ts';
import { watchAtExit } from '../base/system/blocked-threads.ts';
import { type StartedWorker, startWorker } from '../base/system/threads.ts';
import type { ProcessCalls } from './process-worker.ts';

/** The calls without an answer, oldest first. */
const waiting: PromiseWithResolvers<unknown>[] = [];
let thread: StartedWorker | null = null;

/** Runs a call on the thread. It can take as long as a call on a volume. */
export async function inspectProcesses<K extends keyof ProcessCalls>(
  call: K,
  argument: Parameters<ProcessCalls[K]>[0],
): Promise<ReturnType<ProcessCalls[K]>> {
  const answer = Promise.withResolvers<unknown>();
  thread ??= startThread();
  thread.worker.ref();
  thread.port.postMessage([call, argument]);
  waiting.push(answer);
  return (await answer.promise) as ReturnType<ProcessCalls[K]>;
}

function startThread(): StartedWorker {
  const isBusy = new Int32Array(new SharedArrayBuffer(4));
  const { worker, port } = startWorker('workers/processes', {
    data: isBusy,
    resourceLimits: { maxYoungGenerationSizeMb: 2 },
    onMessage: (result: unknown) => {
      must(waiting.shift(), () => 'An answer without a call').resolve(result);
      if (waiting.length === 0) worker.unref();
    },
  });
  const unwatch = watchAtExit(isBusy);
  let failure = new Error('the thread that reads /proc has ended');
  worker.on('error', (error: Error) => (failure = error));
  worker.on('exit', () => {
    unwatch();
    thread = null;
    for (const { reject } of waiting.splice(0)) reject(failure);
  });
  return { worker, port };
}
