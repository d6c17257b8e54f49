/** The thread of `process-thread.ts`. It answers its calls in order. */

import { whileBusy } from '../base/system/blocked-threads.ts';
import { workerParent } from '../base/system/threads.ts';
import { filesOfCommand } from './processes.ts';

/** What the thread can find out about the command whose first process has a given id. */
export interface ProcessCalls {
  readonly filesOfCommand: typeof filesOfCommand;
}

const CALLS: ProcessCalls = { filesOfCommand };

const { data: isBusy, port } = workerParent<Int32Array>();
port.on('message', ([call, pid]: readonly [keyof ProcessCalls, number]) => {
  whileBusy(isBusy, () => port.postMessage(CALLS[call](pid)));
});
