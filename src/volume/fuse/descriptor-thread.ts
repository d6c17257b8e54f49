/**
 * Reads /proc/PID/fdinfo for a kernel thread, which must not do that itself. Such a read can need
 * a lock that a program holds while it waits for the mount, as in `epoll_ctl` and `epoll_wait`.
 * Any descriptor can become one of epoll at any moment, so none is safe.
 */

import { type MessagePort, receiveMessageOnPort } from 'node:worker_threads';

import { must } from '../../base/pure/assert.ts';
import { startWorker } from '../../base/system/threads.ts';
import type { DescriptorInfo } from '../../process/processes.ts';
import type { ThreadId } from '../core/open-files.ts';

/** Asks for all descriptors of a thread, or for some paths of an earlier answer. */
export type DescriptorQuestion = ThreadId | readonly string[];

/** The worker's shared counter has this value between questions. It grows with each read. */
export const IDLE = 0;

const BUSY = 1;

/** A read that takes this long may be waiting for the caller. */
const READ_MS_MAX = 10;

const RESOURCE_LIMITS = { maxYoungGenerationSizeMb: 1 };

/** The caller's side of `descriptor-worker.ts`, which starts at the first question. */
export class DescriptorThread {
  readonly #progress = new Int32Array(new SharedArrayBuffer(4)).fill(BUSY);
  #port: MessagePort | null = null;

  /** Starts the worker unless it runs, and returns its port. */
  start(): MessagePort {
    const start = { data: this.#progress, resourceLimits: RESOURCE_LIMITS };
    this.#port ??= startWorker('workers/descriptors', start).port;
    return this.#port;
  }

  /** Returns null if the worker is starting or stuck. */
  read(question: DescriptorQuestion): readonly DescriptorInfo[] | null {
    const progress = this.#progress;
    const port = this.start();
    if (Atomics.compareExchange(progress, 0, IDLE, BUSY) !== IDLE) return null;
    // The last answer may have come too late.
    receiveMessageOnPort(port);
    port.postMessage(question, []);
    for (let seen = BUSY; seen !== IDLE; seen = Atomics.load(progress, 0)) {
      const isLate = Atomics.wait(progress, 0, seen, READ_MS_MAX) === 'timed-out';
      if (isLate && Atomics.load(progress, 0) === seen) return null;
    }
    const answer = must(receiveMessageOnPort(port), () => 'The worker has not answered');
    return answer.message as DescriptorInfo[];
  }
}
