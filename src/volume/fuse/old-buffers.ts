/** Frees the dead buffers that have reached the old generation of a kernel thread. */

import v8 from 'node:v8';

import { collectBuffers } from '../../base/system/garbage.ts';

/** Measuring the heap costs about as much as one call. */
const CALLS_PER_LOOK = 256;

/** V8 by itself would let 64 MiB pile up. */
const GROWTH_BYTES_MIN = 16_777_216;

/** Watches the buffers of this thread. */
export class OldBuffers {
  #calls = 0;
  /** The least that was measured since the last collection. */
  #bytesMin = Infinity;

  onCall(): void {
    this.#calls = (this.#calls + 1) % CALLS_PER_LOOK;
    if (this.#calls !== 0) return;
    const { external_memory: bytes, used_heap_size: heapBytes } = v8.getHeapStatistics();
    this.#bytesMin = Math.min(this.#bytesMin, bytes);
    // A larger heap takes longer to collect, so it waits for more garbage.
    if (bytes < this.#bytesMin + Math.max(GROWTH_BYTES_MIN, heapBytes)) return;
    collectBuffers();
    this.#bytesMin = v8.getHeapStatistics().external_memory;
  }
}
