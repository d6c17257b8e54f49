import type { Life } from './life.ts';

/** A scheduled event. After a stall, `phase` makes delayed timers run before delayed input. */
export interface Event {
  time: number;
  tie: number;
  readonly life: Life | null;
  readonly phase: 'timer' | 'input';
  run: (() => void) | null;
}

/** The delay of input events after a stall, so that timers run first, as in Node.js. */
const POLL_MS = 0.01;

/**
 * The event queue, which alone advances global time. Events of a stalled process wait until the
 * stall ends. Events of a dead process are dropped.
 */
export class Events {
  /** Global simulation time, in virtual milliseconds since the start of the run. */
  now = 0;
  /** The number of events run so far. */
  count = 0;
  readonly #heap: Event[] = [];
  #tie = 0;

  /** The number of scheduled events. */
  get size(): number {
    return this.#heap.length;
  }

  /** Time of the next event; Infinity when there is none. */
  get nextAt(): number {
    return this.#heap[0]?.time ?? Infinity;
  }

  /**
   * Schedules `run` for `time`. It is skipped if its process, given as `life`, has ended by then.
   */
  at(time: number, life: Life | null, run: () => void, phase: Event['phase'] = 'input'): Event {
    const event: Event = { time: Math.max(time, this.now), tie: this.#tie++, life, phase, run };
    this.#push(event);
    return event;
  }

  /** Runs the next event. Returns false if there is none. */
  step(): boolean {
    for (;;) {
      const event = this.#pop();
      if (event === undefined) return false;
      const { run, life } = event;
      if (run === null || (life !== null && !life.alive)) continue;
      if (life !== null && life.busyUntil > event.time) {
        event.time = life.busyUntil + (event.phase === 'timer' ? 0 : POLL_MS);
        event.tie = this.#tie++;
        this.#push(event);
        continue;
      }
      this.now = event.time;
      this.count++;
      event.run = null;
      run();
      return true;
    }
  }

  #push(event: Event): void {
    const heap = this.#heap;
    let at = heap.length;
    heap.push(event);
    while (at > 0) {
      const parentAt = (at - 1) >> 1;
      const parent = heap[parentAt] as Event;
      if (!isBefore(event, parent)) break;
      heap[at] = parent;
      at = parentAt;
    }
    heap[at] = event;
  }

  #pop(): Event | undefined {
    const heap = this.#heap;
    const top = heap[0];
    const last = heap.pop();
    if (top === undefined || last === undefined || heap.length === 0) return top;
    let at = 0;
    for (;;) {
      let childAt = 2 * at + 1;
      if (childAt >= heap.length) break;
      const right = heap[childAt + 1];
      if (right !== undefined && isBefore(right, heap[childAt] as Event)) childAt++;
      const child = heap[childAt] as Event;
      if (!isBefore(child, last)) break;
      heap[at] = child;
      at = childAt;
    }
    heap[at] = last;
    return top;
  }
}

function isBefore(left: Event, right: Event): boolean {
  return left.time < right.time || (left.time === right.time && left.tie < right.tie);
}
