/** The file `clock`, in which a node keeps its readings. */

import { checksum } from '../../base/disk/crc.ts';
import { type Disk, SECTOR_BYTES } from '../../base/disk/disk.ts';
import { parentOf } from '../../base/disk/replace-file.ts';
import { ByteReader, ByteWriter } from '../../base/pure/bytes.ts';
import type { Readings } from '../../base/pure/readings.ts';

/** "QLC1" */
const MAGIC = 0x31434c51;

/** With this many, the file has one sector, which a power failure cannot tear. */
export const STRETCHES_MAX = 27;

/** Release 0.3 left one stray for each time that a clock was further ahead than ever. */
export const STRAYS_MAX = 4;

/** Encodes readings as one sector. */
export function encodeReadings({ stretches, strays }: Readings): Uint8Array {
  const writer = new ByteWriter(SECTOR_BYTES).u32(MAGIC);
  for (const pairs of [stretches, strays]) {
    writer.u8(pairs.length);
    for (const [first, second] of pairs) writer.u53(first).u53(second);
  }
  writer.u32(checksum(writer.view()));
  return writer.raw(new Uint8Array(SECTOR_BYTES - writer.length)).view();
}

/** Reverses `encodeReadings`. Returns null if the bytes are damaged. */
export function decodeReadings(bytes: Uint8Array): Readings | null {
  const reader = new ByteReader(bytes);
  const pairs = (): [number, number][] =>
    Array.from({ length: reader.u8() }, () => [reader.u53(), reader.u53()]);
  const magic = reader.u32();
  const readings = { stretches: pairs(), strays: pairs() };
  const expected = checksum(bytes.subarray(0, bytes.length - reader.left));
  return reader.u32() === expected && magic === MAGIC && !reader.failed ? readings : null;
}

/** Returns null if the file is missing or damaged. @throws {QuorliteError} `disk` */
export function loadReadings(disk: Disk, path: string): Readings | null {
  return disk.exists(path) ? decodeReadings(disk.readAll(path)) : null;
}

/** Overwrites the file. With `syncs`, it becomes durable soon. @throws {QuorliteError} `disk` */
export function saveReadings(disk: Disk, path: string, readings: Readings, syncs: boolean): void {
  const isNew = !disk.exists(path);
  const file = disk.open(path, isNew ? 'create' : 'existing');
  try {
    file.write(encodeReadings(readings), 0);
    // The next save repeats what a failed sync has lost.
    if (syncs) file.syncSoon(() => {});
    if (isNew) disk.syncDirectorySoon(parentOf(path), () => {});
  } finally {
    file.close();
  }
}
