/** Finds the holes of a real file. Node has no `lseek`, so this runs Perl. */

import fs from 'node:fs';

import { findSystemProgram } from '../../base/system/system-programs.ts';
import { pinExactly } from '../../process/pinned-path.ts';
import { runSystemProgram } from './mounts.ts';

/** The bytes of a file from `start` up to `stop`. */
export interface Hole {
  readonly start: number;
  readonly stop: number;
}

/** Reading fewer zeros is faster than starting a program. */
const SPARSE_BYTES_MIN = 524_288;

/** Smaller holes would only split the file's extents. */
const HOLE_BYTES_MIN = 65_536;

/** Further holes of a file are read as zeros. */
const HOLES_MAX = 1_000_000;

/** 4 is SEEK_HOLE, and 3 is SEEK_DATA. Only ENXIO, which is 6, says that no data follows. */
const LIST_HOLES = `open(F, '<', $ARGV[0]) or die "$!\\n"; $size = -s F; $stop = 0;
while ($count < ${HOLES_MAX} and $start = sysseek(F, $stop, 4) and $start < $size) {
  $stop = sysseek(F, $start, 3) || ($! == 6 ? $size : last);
  last if $stop <= $start;
  next if $stop - $start < ${HOLE_BYTES_MIN};
  print $start + 0, " $stop\\n";
  $count++;
}`;

/** Returns the large holes in the first `size` bytes, in order. None if this system cannot tell. */
export async function holesOf(file: Buffer, size: number): Promise<Hole[]> {
  if (size < SPARSE_BYTES_MIN) return [];
  using pinned = pinExactly(file);
  return (await listHoles(pinned.path)).filter(({ stop }) => stop <= size);
}

async function listHoles(file: Buffer): Promise<Hole[]> {
  const { size, blocks } = fs.statSync(file);
  if (size - blocks * 512 < SPARSE_BYTES_MIN || process.platform !== 'linux') return [];
  const name = file.toString();
  if (findSystemProgram('perl') === null || !file.equals(Buffer.from(name))) return [];
  const lines = await runSystemProgram(['perl', '-e', LIST_HOLES, '--', name]);
  return [...lines.matchAll(/^(\d+) (\d+)$/gm)].map(([, start, stop]) => ({
    start: Number(start),
    stop: Number(stop),
  }));
}
