/** The thread of `process-thread.ts`. It answers its calls in order. */

import { whileBusy } from '../base/system/blocked-threads.ts';
import { workerParent } from '../base/system/threads.ts';
import { findHolder } from './file-holders.ts';
import { findBinder, findBypasses } from './mount-views.ts';
import { filesOfCommand } from './processes.ts';

/** What the thread can find out about other processes. Each call has one argument. */
export interface ProcessCalls {
  readonly findHolder: typeof findHolder;
  readonly filesOfCommand: typeof filesOfCommand;
  readonly findBinder: typeof findBinder;
  readonly findBypasses: typeof findBypasses;
}

const CALLS: ProcessCalls = { findBinder, findBypasses, findHolder, filesOfCommand };

const { data: isBusy, port } = workerParent<Int32Array>();
port.on('message', ([call, argument]: readonly [keyof ProcessCalls, never]) => {
  whileBusy(isBusy, () => port.postMessage(CALLS[call](argument)));
});
