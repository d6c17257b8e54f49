import {
  CALL_KINDS,
  type CallKind,
  type MountFigures,
  RESOURCE_KEYS,
  type ResourceAmounts,
} from '../core/figures.ts';

/** The numbers with which the threads signal each other. Together they take one figure's place. */
const WORD = { calls: 0, wantsCollection: 1 } as const;

/** A mount's figures in shared memory. The kernel thread blocks, so the main thread sends them. */
export class SharedFigures {
  readonly memory: SharedArrayBuffer;
  readonly #usage: Float64Array;
  readonly #calls: Float64Array;
  readonly #words: Int32Array;

  /** Without `memory`, it makes new figures. */
  constructor(memory: SharedArrayBuffer | null) {
    const count = RESOURCE_KEYS.length + CALL_KINDS.length + 1;
    this.memory = memory ?? new SharedArrayBuffer(count * Float64Array.BYTES_PER_ELEMENT);
    this.#usage = new Float64Array(this.memory, 0, RESOURCE_KEYS.length);
    this.#calls = new Float64Array(this.memory, this.#usage.byteLength, CALL_KINDS.length);
    this.#words = new Int32Array(this.memory, this.#usage.byteLength + this.#calls.byteLength);
  }

  /** The number of all calls. It wraps around. */
  get calls(): number {
    return Atomics.load(this.#words, WORD.calls);
  }

  /** Counts a call, after which the volume has `usage`. */
  onCall(kind: CallKind, usage: ResourceAmounts): void {
    let at = 0;
    for (const key of RESOURCE_KEYS) this.#usage[at++] = usage[key];
    (this.#calls[CALL_KINDS.indexOf(kind)] as number)++;
    Atomics.add(this.#words, WORD.calls, 1);
    Atomics.notify(this.#words, WORD.calls);
  }

  /** Resolves when the number of calls is no longer `calls`. */
  async callAfter(calls: number): Promise<void> {
    await Atomics.waitAsync(this.#words, WORD.calls, calls).value;
  }

  askForCollection(): void {
    Atomics.store(this.#words, WORD.wantsCollection, 1);
  }

  /** Returns true once after `askForCollection`. */
  takeCollection(): boolean {
    return Atomics.exchange(this.#words, WORD.wantsCollection, 0) === 1;
  }

  read(): MountFigures {
    return { usage: named(RESOURCE_KEYS, this.#usage), calls: named(CALL_KINDS, this.#calls) };
  }
}

function named<Key extends string>(
  keys: readonly Key[],
  values: Float64Array,
): Record<Key, number> {
  return Object.fromEntries(keys.map((key, at) => [key, values[at]])) as Record<Key, number>;
}
