/**
 * Leaves out of a snapshot's chunk the pages that its receiver has at the same place in a local
 * file, the *basis*. The basis is not trusted: it may be damaged, or change at any time. The
 * receiver keeps nothing between its hashes and the patch, and checks the chunk that it has built.
 */

import { hash } from 'node:crypto';
import zlib from 'node:zlib';

import { equalBytes } from '../../../base/pure/bytes.ts';

/** The unit of comparison. Every replicated database has pages of this size. */
const PAGE_BYTES = 4096;

/** The length of a SHA-256. */
export const HASH_BYTES = 32;

/** The longest chunk that can be a patch. Hashing or compressing it takes a few milliseconds. */
export const PATCHED_BYTES_MAX = 1_048_576;

const FASTEST = { params: { [zlib.constants.ZSTD_c_compressionLevel]: 1 } };

/** What turns the basis into a chunk. */
export interface ChunkPatch {
  /** The length and the SHA-256 of the whole chunk. */
  readonly length: number;
  readonly hash: Uint8Array;
  /** A Zstandard frame: a byte for each page, which is 1 if it differs, and then those pages. */
  readonly packed: Uint8Array;
}

/** Returns the hashes of the pages of a basis, one after another. */
export function pageHashesOf(basis: Uint8Array): Uint8Array {
  return Buffer.concat(pagesOf(basis).map(sha256));
}

/** Returns the patch for a receiver whose basis has `hashes`. */
export function makePatch(chunk: Uint8Array, hashes: Uint8Array): ChunkPatch {
  const pages = pagesOf(chunk);
  const differs = Uint8Array.from(pages, (page, at) => {
    const known = hashes.subarray(at * HASH_BYTES, (at + 1) * HASH_BYTES);
    return Number(known.length === 0 || !equalBytes(known, sha256(page)));
  });
  const plain = Buffer.concat([differs, ...pages.filter((_, at) => differs[at] === 1)]);
  return {
    length: chunk.length,
    hash: sha256(chunk),
    packed: zlib.zstdCompressSync(plain, FASTEST),
  };
}

/** Returns the chunk, or null if the basis has changed. @throws {Error} if `packed` is malformed */
export function applyPatch(patch: ChunkPatch, basis: Uint8Array): Uint8Array | null {
  const chunk = new Uint8Array(patch.length);
  const pages = pagesOf(chunk);
  const maxOutputLength = pages.length + chunk.length;
  const plain = zlib.zstdDecompressSync(patch.packed, { maxOutputLength });
  chunk.set(basis);
  let position = pages.length;
  for (const page of pages.filter((_, at) => plain[at] === 1)) {
    page.set(plain.subarray(position, position + page.length));
    position += page.length;
  }
  return equalBytes(sha256(chunk), patch.hash) ? chunk : null;
}

function pagesOf(bytes: Uint8Array): Uint8Array[] {
  return Array.from({ length: Math.ceil(bytes.length / PAGE_BYTES) }, (_, at) =>
    bytes.subarray(at * PAGE_BYTES, (at + 1) * PAGE_BYTES),
  );
}

function sha256(bytes: Uint8Array): Uint8Array {
  return hash('sha256', bytes, 'buffer');
}
