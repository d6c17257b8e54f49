import { hashBytes } from '../common/random.ts';

const hashes = new WeakMap<Uint8Array, number>();

/**
 * Returns a 32-bit hash of an entry's bytes. Simulated nodes usually share the same array, so the
 * hash is cached per array. The bytes must not be modified afterwards.
 */
export function hashData(data: Uint8Array): number {
  const known = hashes.get(data);
  if (known !== undefined) return known;
  const hash = hashBytes(data);
  hashes.set(data, hash);
  return hash;
}
