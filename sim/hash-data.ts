import { hashBytes } from './random.ts';

const hashes = new WeakMap<Uint8Array, number>();

/**
 * Returns a 32-bit hash of an entry's bytes, which must not be modified. It is cached by array
 * identity, because all simulated nodes share the same array unless they decoded their own copy.
 */
export function hashData(data: Uint8Array): number {
  const known = hashes.get(data);
  if (known !== undefined) return known;
  const hash = hashBytes(data);
  hashes.set(data, hash);
  return hash;
}
