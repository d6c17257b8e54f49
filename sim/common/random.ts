/**
 * Random numbers for the simulator. Each number is a hash of the seed and of ids that say what the
 * number is for. There is no shared generator whose state advances with each call.
 *
 * Removing one fault or client from a scenario therefore does not change the random numbers of the
 * others. This lets the simulator shrink a failing scenario and still reproduce the failure.
 */
import type { Random } from '../../src/base/pure/prng.ts';

/**
 * The ids of the random streams. Never change an id, or saved seeds would no longer reproduce the
 * same simulations.
 */
export const STREAM = {
  setup: 1,
  plan: 2,
  link: 3,
  connection: 4,
  diskTime: 5,
  diskCrash: 6,
  diskFault: 7,
  node: 8,
  client: 9,
  machineTime: 11,
  transactionNames: 12,
} as const;

/** The id of an independent stream of random numbers. */
export type StreamId = (typeof STREAM)[keyof typeof STREAM];

/** The source of all random numbers in a simulation. They depend only on the seed. */
export class Randomness {
  readonly seed: number;
  readonly #low: number;
  readonly #high: number;

  /** `seed` is an integer in [0, 2^53). */
  constructor(seed: number) {
    this.seed = seed;
    this.#low = scramble(seed | 0, 0x9e3779b9);
    this.#high = scramble(Math.floor(seed / 4294967296), 0x85ebca6b);
  }

  /** A uniform integer in [0, 2^32) that depends on nothing but the seed and the arguments. */
  roll(stream: StreamId, a: number, b: number): number {
    let hash = scramble(this.#low ^ stream, this.#high);
    hash = scramble(hash ^ a, 0x27d4eb2f);
    hash = scramble(hash ^ b, 0x165667b1);
    return hash >>> 0;
  }

  /** Returns an independent random generator for the given stream id and key `a`. */
  stream(stream: StreamId, a: number): Draw {
    return new Draw(this, stream, a);
  }
}

/** Draws successive numbers from one random stream. The code under test uses it as its `Random`. */
export class Draw implements Random {
  readonly #randomness: Randomness;
  readonly #stream: StreamId;
  readonly #key: number;
  #count = 0;

  constructor(randomness: Randomness, stream: StreamId, key: number) {
    this.#randomness = randomness;
    this.#stream = stream;
    this.#key = key;
  }

  uint32(): number {
    return this.#randomness.roll(this.#stream, this.#key, this.#count++);
  }

  /** A uniform integer in [0, bound). */
  below(bound: number): number {
    return toBelow(this.uint32(), bound);
  }

  /** A uniform integer in [low, high). */
  between(low: number, high: number): number {
    return low + this.below(high - low);
  }

  /** Returns true with a probability of `percent` / 100. */
  percent(percent: number): boolean {
    return this.below(10_000) < percent * 100;
  }

  /** Returns a random element of `choices`, which must not be empty. */
  pick<T>(choices: readonly T[]): T {
    return choices[this.below(choices.length)] as T;
  }

  /** Returns a shuffled copy of `items`. */
  shuffle<T>(items: readonly T[]): T[] {
    const shuffled = [...items];
    for (let i = shuffled.length - 1; i > 0; i--) {
      const j = this.below(i + 1);
      [shuffled[i], shuffled[j]] = [shuffled[j] as T, shuffled[i] as T];
    }
    return shuffled;
  }

  /** Exponentially distributed with this mean, capped at ten times the mean. */
  exponential(mean: number): number {
    return toExponential(this.uint32(), mean);
  }
}

/** Maps a random 32-bit integer to an integer in [0, bound). */
export function toBelow(roll: number, bound: number): number {
  return Math.floor((roll / 4294967296) * bound);
}

/** Maps a random 32-bit integer to an exponential distribution, capped at ten times `mean`. */
export function toExponential(roll: number, mean: number): number {
  return Math.min(10, -Math.log((roll + 1) / 4294967297)) * mean;
}

/** Returns a 32-bit hash of `text`. */
export function hashText(text: string): number {
  let hash = 0x811c9dc5;
  for (let i = 0; i < text.length; i++) {
    hash = Math.imul(hash ^ text.charCodeAt(i), 0x01000193);
  }
  return scramble(hash, 0x5bd1e995) >>> 0;
}

/** A 32-bit hash of bytes. */
export function hashBytes(bytes: Uint8Array, start = 0x811c9dc5): number {
  let hash = start | 0;
  for (let i = 0; i < bytes.length; i++) {
    hash = Math.imul(hash ^ (bytes[i] ?? 0), 0x01000193);
  }
  return scramble(hash, bytes.length) >>> 0;
}

/** Mixes the 32-bit `value` into `hash`, and returns the new 32-bit hash. */
export function fold(hash: number, value: number): number {
  return scramble(hash ^ (value | 0), 0x9e3779b9) >>> 0;
}

/** Mixes the bits of `value` with `key`, using the mixing steps of MurmurHash3. */
function scramble(value: number, key: number): number {
  let hash = Math.imul(value ^ key, 0xcc9e2d51);
  hash = (hash << 15) | (hash >>> 17);
  hash = (Math.imul(hash, 0x1b873593) + key) | 0;
  hash ^= hash >>> 16;
  hash = Math.imul(hash, 0x85ebca6b);
  hash ^= hash >>> 13;
  hash = Math.imul(hash, 0xc2b2ae35);
  return hash ^ (hash >>> 16);
}
