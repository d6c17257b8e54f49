/** A hole travels among the pieces of a file as zeros that nobody has to read, send or store. */

import { PIECE_BYTES } from '../core/protocol.ts';

let zeros: Uint8Array | null = null;

/** Returns a hole of at most `PIECE_BYTES`. All holes share their memory, so never change one. */
export function holeOf(length: number): Uint8Array {
  zeros ??= new Uint8Array(PIECE_BYTES);
  return zeros.subarray(0, length);
}

/** Whether a piece has come from `holeOf`. */
export function isHole(piece: Uint8Array): boolean {
  return piece.buffer === zeros?.buffer;
}
