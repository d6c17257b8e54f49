/**
 * Reads /proc/PID/fdinfo for a kernel thread, which must not do that itself. Such a read can need
 * a lock that a program holds while it waits for the mount, as in `epoll_ctl` and `epoll_wait`.
 * Any descriptor can become one of epoll at any moment, so none is safe.
 *
 * `descriptor-pool.ts` answers until it meets a process with many descriptors. From then on
 * `descriptor-worker.ts` does, which is faster, but takes about 20 MiB.
 */

import { type MessagePort, receiveMessageOnPort } from 'node:worker_threads';

import { must } from '../../base/pure/assert.ts';
import { startWorker } from '../../base/system/threads.ts';
import type { DescriptorInfo } from '../../process/processes.ts';
import type { ThreadId } from '../core/open-files.ts';

/** Asks for all descriptors of a thread, or for some paths of an earlier answer. */
export type DescriptorQuestion = ThreadId | readonly string[];

/** Only the pool refuses a question. */
export type DescriptorAnswer = readonly DescriptorInfo[] | 'too many';

/** A kernel thread's connection to the thread that answers. */
export interface DescriptorLink {
  readonly port: MessagePort;
  readonly progress: Int32Array;
}

/** The shared `progress` has this value between questions. It grows with each read. */
export const IDLE = 0;

const BUSY = 1;

/** A read that takes this long may be waiting for the caller. */
const READ_MS_MAX = 10;

const RESOURCE_LIMITS = { maxYoungGenerationSizeMb: 1 };

/** The kernel thread's side. */
export class DescriptorReader {
  /** How many times longer a read takes than in the worker. */
  slowdown: number = 4;
  #link: DescriptorLink;

  constructor(pool: DescriptorLink) {
    this.#link = pool;
  }

  /** Returns null if a read is stuck, or the worker is starting. */
  read(question: DescriptorQuestion): readonly DescriptorInfo[] | null {
    const answer = this.#ask(question);
    if (answer !== 'too many') return answer;
    const progress = new Int32Array(new SharedArrayBuffer(4)).fill(BUSY);
    const start = { data: progress, resourceLimits: RESOURCE_LIMITS };
    this.#link = { port: startWorker('workers/descriptors', start).port, progress };
    this.slowdown = 1;
    return null;
  }

  #ask(question: DescriptorQuestion): DescriptorAnswer | null {
    const { port, progress } = this.#link;
    if (Atomics.compareExchange(progress, 0, IDLE, BUSY) !== IDLE) return null;
    // The last answer may have come too late.
    if (receiveMessageOnPort(port)?.message === 'too many') return 'too many';
    port.postMessage(question, []);
    for (let seen = BUSY; seen !== IDLE; seen = Atomics.load(progress, 0)) {
      const isLate = Atomics.wait(progress, 0, seen, READ_MS_MAX) === 'timed-out';
      if (isLate && Atomics.load(progress, 0) === seen) return null;
    }
    const answer = must(receiveMessageOnPort(port), () => 'The thread has not answered');
    return answer.message as DescriptorAnswer;
  }
}
