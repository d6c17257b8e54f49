/** Decides when a process gives back the memory of a burst. */

/** Less growth is not worth the pause. */
const GROWTH_BYTES_MIN = 8_388_608;

/** A process that uses more of one core is busy. It would soon need the memory again. */
const QUIET_LOAD_MAX = 0.25;

/** The measurements and remedies of a `MemoryReturn`. */
export interface ReturnPort {
  used(): number;
  /** The size of this thread's buffers, garbage included. */
  buffers(): number;
  collect(): void;
  trim(): void;
}

/**
 * Threads end and logs shrink long after a burst. So memory is returned after 1, 2, 4, 8 … quiet
 * intervals, counted from its last growth.
 */
export class MemoryReturn {
  readonly #port: ReturnPort;
  #quietIntervals = 0;
  #usedAfterReturn = 0;
  #buffersMin = Infinity;

  constructor(port: ReturnPort) {
    this.#port = port;
  }

  /** `load` is the part of one core that the process has used in the interval. */
  onInterval(load: number): void {
    const port = this.#port;
    this.#buffersMin = Math.min(this.#buffersMin, port.buffers());
    if (port.used() > this.#usedAfterReturn + GROWTH_BYTES_MIN) this.#quietIntervals = 0;
    if (load > QUIET_LOAD_MAX) return;
    this.#quietIntervals++;
    if (!Number.isInteger(Math.log2(this.#quietIntervals))) return;
    if (port.buffers() > this.#buffersMin + GROWTH_BYTES_MIN) port.collect();
    port.trim();
    this.#usedAfterReturn = port.used();
  }
}
