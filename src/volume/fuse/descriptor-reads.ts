/**
 * Reads /proc/PID/fdinfo for a kernel thread, which must not do that itself. Such a read can need
 * a lock that a program holds while it waits for the mount, as in `epoll_ctl` and `epoll_wait`.
 * Any descriptor can become one of epoll at any moment, so none is safe.
 *
 * The main thread must not block either, because it writes the held replies. It passes the reads to
 * libuv's pool, whose threads take far less memory than a worker.
 */

import fs from 'node:fs';
import { MessageChannel, type MessagePort, receiveMessageOnPort } from 'node:worker_threads';

import { must } from '../../base/pure/assert.ts';
import { isSystemError, nullIf } from '../../base/system/failures.ts';
import {
  type DescriptorInfo,
  DESCRIPTORS_MAX,
  parseDescriptorInfo,
} from '../../process/processes.ts';
import type { ThreadId } from '../core/open-files.ts';
import { DESCRIPTOR_READS_MAX } from './channel.ts';

/** Asks for all descriptors of a thread, or for some paths of an earlier answer. */
type DescriptorQuestion = ThreadId | readonly string[];

/** A kernel thread's connection to the main thread. */
export interface DescriptorLink {
  readonly port: MessagePort;
  /** `IDLE` between questions. It grows with each read. */
  readonly progress: Int32Array;
}

const IDLE = 0;
const BUSY = 1;

/** A read that takes this long may be waiting for the caller. */
const READ_MS_MAX = 10;

/** Only a descriptor with dozens of locks, or one of epoll, needs a second read. */
const READ_BYTES = 4000;

/** On the main thread: answers the questions of one kernel thread. */
export function serveDescriptorReads(): DescriptorLink {
  const { port1: port, port2 } = new MessageChannel();
  const progress = new Int32Array(new SharedArrayBuffer(4));
  const answer = async (question: DescriptorQuestion): Promise<void> => {
    const paths = typeof question === 'number' ? await pathsOf(question) : question;
    port.postMessage(await readAll(paths, progress), []);
    Atomics.store(progress, 0, IDLE);
    Atomics.notify(progress, 0);
  };
  port.on('message', (question: DescriptorQuestion) => void answer(question)).unref();
  return { port: port2, progress };
}

/** On a kernel thread: blocks until the answer. Returns null if a read is stuck. */
export function readDescriptors(
  { port, progress }: DescriptorLink,
  question: DescriptorQuestion,
): readonly DescriptorInfo[] | null {
  if (Atomics.compareExchange(progress, 0, IDLE, BUSY) !== IDLE) return null;
  // The last answer may have come too late.
  receiveMessageOnPort(port);
  port.postMessage(question, []);
  for (let seen = BUSY; seen !== IDLE; seen = Atomics.load(progress, 0)) {
    const isLate = Atomics.wait(progress, 0, seen, READ_MS_MAX) === 'timed-out';
    if (isLate && Atomics.load(progress, 0) === seen) return null;
  }
  const answer = must(receiveMessageOnPort(port), () => 'The main thread has not answered');
  return answer.message as DescriptorInfo[];
}

async function pathsOf(thread: ThreadId): Promise<string[]> {
  const folder = `/proc/${thread}/fdinfo`;
  const names = await fs.promises.readdir(folder).catch(nullIf(isSystemError));
  return names === null ? [] : names.slice(0, DESCRIPTORS_MAX).map((name) => `${folder}/${name}`);
}

async function readAll(paths: readonly string[], progress: Int32Array): Promise<DescriptorInfo[]> {
  const infos: DescriptorInfo[] = [];
  const left = paths.values();
  const work = async (): Promise<void> => {
    const buffer = Buffer.allocUnsafe(READ_BYTES);
    for (const path of left) {
      Atomics.add(progress, 0, 1);
      infos.push(parseDescriptorInfo(path, await textOf(path, buffer)));
    }
  };
  await Promise.all(Array.from({ length: Math.min(paths.length, DESCRIPTOR_READS_MAX) }, work));
  return infos;
}

/** Resolves with '' for a closed descriptor. `readFile` would use the pool five times, not twice. */
function textOf(path: string, buffer: Buffer): Promise<string> {
  return new Promise((resolve) => {
    const readRest = (file: number, before: string): void =>
      fs.read(file, buffer, 0, buffer.length, null, (_error, length) => {
        const text = before + buffer.toString('latin1', 0, length);
        if (length === buffer.length) return readRest(file, text);
        fs.closeSync(file);
        resolve(text);
      });
    fs.open(path, (error, file) => (error === null ? readRest(file, '') : resolve('')));
  });
}
