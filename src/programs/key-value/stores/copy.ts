/** Dumps a store to a file and reads it back. All kinds of stores use the same file format. */

import { checksum } from '../../../base/disk/crc.ts';
import type { Disk } from '../../../base/disk/disk.ts';
import { replaceFile } from '../../../base/disk/replace-file.ts';
import { ByteReader, ByteWriter } from '../../../base/pure/bytes.ts';
import { QuorliteError } from '../../../base/pure/errors.ts';

/** The first four bytes of each block: the letters `QKV` and the format version. */
const TAG = 0x01_56_4b_51;
const HEADER_BYTES = 12;
const BLOCK_BYTES = 1024 * 1024;

type Records = Iterable<readonly [key: string, value: Uint8Array]>;

/** Writes a store's records to a file and syncs it. Returns the file size in bytes. */
export function writeCopy(disk: Disk, path: string, records: Records): number {
  return replaceFile(disk, path, blocksOf(records));
}

/**
 * Reads a file written by `writeCopy`, and yields the records of one block at a time.
 * @throws {QuorliteError} `corrupt`
 */
export function* readCopy(disk: Disk, path: string): Generator<Map<string, Uint8Array>> {
  const file = disk.open(path, 'existing');
  let position = 0;
  const refuse = (): never => {
    throw new QuorliteError(
      'corrupt',
      `Cannot read ${path}: it is damaged, or was written by a newer version of quorlite`,
    );
  };
  const take = (length: number): Uint8Array => {
    if (position + length > file.size()) refuse();
    const bytes = new Uint8Array(length);
    position += file.read(bytes, position);
    return bytes;
  };
  try {
    for (;;) {
      const header = new ByteReader(take(HEADER_BYTES));
      if (header.u32() !== TAG) refuse();
      const body = take(header.u32());
      if (header.u32() !== checksum(body)) refuse();
      if (body.length === 0) return;
      const batch = new Map<string, Uint8Array>();
      for (const reader = new ByteReader(body); reader.left > 0;) {
        batch.set(reader.text(), reader.blob());
        if (reader.failed) refuse();
      }
      yield batch;
    }
  } finally {
    file.close();
  }
}

/** Groups records into blocks. An empty block marks the end of the file. */
function* blocksOf(records: Records): Generator<Uint8Array> {
  const body = new ByteWriter();
  const finish = (): Uint8Array => {
    const bytes = body.view();
    const block = new ByteWriter().u32(TAG).u32(bytes.length).u32(checksum(bytes)).raw(bytes);
    body.reset();
    return block.view();
  };
  for (const [key, value] of records) {
    if (body.text(key).blob(value).length >= BLOCK_BYTES) yield finish();
  }
  if (body.length > 0) yield finish();
  yield finish();
}
