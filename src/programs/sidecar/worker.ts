// The worker thread that reads and writes the application's file. This work is kept off the main
// thread because a large transaction blocks for a second or more, which would delay heartbeats.

import type { MessagePort } from 'node:worker_threads';

import { messageOf } from '../../base/pure/errors.ts';
import type { ProblemReport } from '../../base/pure/problems/problem.ts';
import { SystemRandom } from '../../base/system/system.ts';
import { workerParent } from '../../base/system/threads.ts';
import type { Request } from './active/succession.ts';
import { remoteShards } from './cluster/remote-shards.ts';
import { Driver } from './driver.ts';
import { openFile } from './file/install.ts';
import { Replicator, type ReplicatorOptions } from './replicator.ts';
import type { SidecarStatus } from './status.ts';

/** The startup arguments of the worker thread. */
export interface WorkerData extends Omit<ReplicatorOptions, 'warn' | 'random'> {
  readonly path: string;
  readonly port: MessagePort;
}

/** A message to the worker thread. */
export type WorkerOrder = 'drain' | { readonly id: number; readonly request: Request };

/** A message from the worker thread: its status, a warning, a loss, or an answer. */
export type WorkerMessage =
  | SidecarStatus
  | string
  | ProblemReport
  | { readonly id: number; readonly failure: string | null };

const parent = workerParent<WorkerData>();
const { path, port, ...options } = parent.data;
const post = (message: WorkerMessage): void => parent.port.postMessage(message);
const shards = remoteShards(port);
const stopping = new AbortController();
const warn: ReplicatorOptions['warn'] = (message, kind) =>
  post(kind === undefined ? message : { kind, subject: message, message });
const all = { ...options, warn, random: new SystemRandom() };
const driver = new Driver(new Replicator(openFile(path), shards, all), post);
parent.port.on('message', (order: WorkerOrder) => {
  if (order === 'drain') return stopping.abort();
  const answer = (failure: string | null): void => post({ id: order.id, failure });
  void driver
    .ask(order.request)
    .then(() => null, messageOf)
    .then(answer);
});
await driver.run(stopping.signal);
port.close();
parent.port.close();
