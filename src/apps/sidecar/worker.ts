// The worker thread that reads and writes the application's file. This work is kept off the main
// thread because a large transaction blocks for a second or more, which would delay heartbeats.

import { type MessagePort, parentPort, workerData } from 'node:worker_threads';

import { SystemRandom } from '../../base/system/system.ts';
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

/** A message from the worker thread: its status or a warning. */
export type WorkerMessage = SidecarStatus | string;

const { path, port, ...options } = workerData as WorkerData;
const post = (message: WorkerMessage): void => parentPort?.postMessage(message);
const shards = remoteShards(port);
const stopping = new AbortController();
parentPort?.once('message', () => stopping.abort());
const all = { ...options, warn: post, random: new SystemRandom() };
await new Driver(new Replicator(openFile(path), shards, all), post).run(stopping.signal);
port.close();
