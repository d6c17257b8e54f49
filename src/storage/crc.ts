import { crc32 } from 'node:zlib';

/**
 * Computes CRC-32 (IEEE 802.3, as in zlib and gzip), the checksum of all storage formats.
 *
 * CRC-32C would work equally well, but Node implements only CRC-32 natively: 5 GB/s, ten times
 * faster than JavaScript, and 150 ns for a frame header. `seed` is the initial value; deriving it
 * from the data's location makes the checksum valid only at that location.
 */
export function checksum(bytes: Uint8Array, seed = 0): number {
  return crc32(bytes, seed);
}
