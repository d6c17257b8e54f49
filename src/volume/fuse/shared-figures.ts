import {
  CALL_KINDS,
  type CallKind,
  type MountFigures,
  RESOURCE_KEYS,
  type ResourceAmounts,
} from '../core/figures.ts';

/** A mount's figures in shared memory. The kernel thread blocks, so the main thread sends them. */
export class SharedFigures {
  readonly memory: SharedArrayBuffer;
  readonly #usage: Float64Array;
  readonly #calls: Float64Array;
  #takenCalls = 0;

  /** Without `memory`, it makes new figures. */
  constructor(memory: SharedArrayBuffer | null) {
    const count = RESOURCE_KEYS.length + CALL_KINDS.length;
    this.memory = memory ?? new SharedArrayBuffer(count * Float64Array.BYTES_PER_ELEMENT);
    this.#usage = new Float64Array(this.memory, 0, RESOURCE_KEYS.length);
    this.#calls = new Float64Array(this.memory, this.#usage.byteLength);
  }

  /** Counts a call, after which the volume has `usage`. */
  onCall(kind: CallKind, usage: ResourceAmounts): void {
    let at = 0;
    for (const key of RESOURCE_KEYS) this.#usage[at++] = usage[key];
    (this.#calls[CALL_KINDS.indexOf(kind)] as number)++;
  }

  /** Returns the figures, or null if no call was counted since the last time. */
  take(): MountFigures | null {
    const total = this.#calls.reduce((sum, count) => sum + count);
    if (total === this.#takenCalls) return null;
    this.#takenCalls = total;
    return { usage: named(RESOURCE_KEYS, this.#usage), calls: named(CALL_KINDS, this.#calls) };
  }
}

function named<Key extends string>(
  keys: readonly Key[],
  values: Float64Array,
): Record<Key, number> {
  return Object.fromEntries(keys.map((key, at) => [key, values[at]])) as Record<Key, number>;
}
