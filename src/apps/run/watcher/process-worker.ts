/** The thread of `process-thread.ts`. It answers its calls in order. */

import { parentPort, workerData } from 'node:worker_threads';

import { whileBusy } from '../../../base/system/blocked-threads.ts';
import { filesOfCommand } from './processes.ts';

/** What the thread can find out about the command whose first process has a given id. */
export interface ProcessCalls {
  readonly filesOfCommand: typeof filesOfCommand;
}

const CALLS: ProcessCalls = { filesOfCommand };

parentPort?.on('message', ([call, pid]: readonly [keyof ProcessCalls, number]) => {
  whileBusy(workerData as Int32Array, () => parentPort?.postMessage(CALLS[call](pid)));
});
