/**
 * Enforces a volume's own size limit. It refuses only what makes a stored file longer, so at the
 * limit a program can still read, overwrite, and delete files and rows.
 */

import { hasBlocks } from './contents.ts';
import type { VolumeContext } from './context.ts';
import type { Inode } from './inode.ts';
import { NO_STEPS } from './no-steps.ts';
import { PAGE_BYTES, type Steps } from './protocol.ts';
import { viewOf, WAL } from './sqlite-format.ts';
import type { FileState } from './sqlite-writes.ts';

interface Written {
  readonly position: number;
  readonly data: Uint8Array;
}

const FRAME_BYTES = WAL.frameHeaderBytes + PAGE_BYTES;

/** @throws {FileError} `ENOSPC` unless the volume may grow by `bytes` */
export function admitGrowth({ allowance, usage }: VolumeContext, bytes: number): Steps {
  return bytes > 0 ? allowance.checkQuota(usage.bytes + bytes) : NO_STEPS;
}

/** Returns by how much a write, or the commit that it is part of, makes the volume grow. */
export function growthOf(inode: Inode, state: FileState, write: Written): number {
  const { position, data } = write;
  const end = position + data.length;
  if (state.kind === 'companion')
    return state.role === 'wal' ? lastPageIn(write) * PAGE_BYTES - state.finder.committedBytes : 0;
  // A checkpoint and a rollback write only pages that are committed.
  if (state.kind === 'database') return end - state.finder.committedBytes;
  return hasBlocks(inode) ? end - inode.size : 0;
}

/** Returns the highest page number of the frames that begin in a write to a WAL, or 0. */
function lastPageIn({ position, data }: Written): number {
  const first = Math.ceil((position - WAL.headerBytes) / FRAME_BYTES);
  let last = 0;
  let at = WAL.headerBytes + first * FRAME_BYTES - position;
  for (; at + 4 <= data.length; at += FRAME_BYTES)
    last = Math.max(last, viewOf(data).getUint32(at));
  return last;
}
