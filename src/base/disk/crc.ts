import { crc32 } from 'node:zlib';

/**
 * Computes CRC-32 (IEEE 802.3, as in zlib and gzip), the checksum of all storage formats. We use
 * CRC-32 rather than CRC-32C because Node implements it natively, ten times faster than JavaScript.
 *
 * `seed` is the checksum's initial value. If the caller derives it from the place where the data is
 * stored, the same data fails verification at any other place.
 */
export function checksum(bytes: Uint8Array, seed = 0): number {
  return crc32(bytes, seed);
}
