/** The entry point of the worker threads that run a `FileJob`. */

import { parentPort, workerData } from 'node:worker_threads';

import { NodeDisk } from '../../base/disk/node-disk.ts';
import { must } from '../../base/pure/assert.ts';
import { loadFunctions } from '../../sqlite/functions/load.ts';
import type { ScriptOutcome } from '../../sqlite/request/script-part.ts';
import { failureOf } from '../state/failure.ts';
import type { Answered, Asked } from '../state/threads.ts';
import { type FileJob, runFileJob } from './file-job.ts';
import type { FileWorkerData } from './file-work.ts';

const port = must(parentPort, () => 'This module must be started as a worker');
const { functions, ...data } = workerData as FileWorkerData;
const parts = {
  ...data,
  functions: functions === null ? [] : await loadFunctions(functions),
  disk: new NodeDisk(),
  clock: { now: () => performance.now(), calendar: () => Date.now() },
  timeZone: 'system',
} as const;

port.on('message', ({ message }: Asked<FileJob>) => {
  let answered: Answered<ScriptOutcome>;
  try {
    answered = { result: runFileJob(message, parts) };
  } catch (error) {
    const { code, message: text } = failureOf(error);
    answered = { code, error: text };
  }
  port.postMessage(answered);
});
