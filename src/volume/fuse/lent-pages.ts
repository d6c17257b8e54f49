/** How the node reads the pages that a mount has lent it for a staged commit. */

import fs from 'node:fs';

import { isOutOfFiles } from '../../base/disk/out-of-files.ts';
import { assert } from '../../base/pure/assert.ts';
import { messageOf, QuorliteError } from '../../base/pure/errors.ts';
import { type InodeNumber, PAGE_BYTES, type PagePlace } from '../core/protocol.ts';
import { BufferedFile, newWindow, rawFileOf } from './buffered-file.ts';

/** A link must not lead the node to another file, and a pipe must not block it. */
const FLAGS = fs.constants.O_RDONLY | fs.constants.O_NOFOLLOW | fs.constants.O_NONBLOCK;

/** Returns the path of a scratch file. The mount names only the number, and never a path. */
export function scratchPathOf(directory: string, ino: InodeNumber): string {
  assert(Number.isSafeInteger(ino), () => `${ino} is not the number of an inode`);
  return `${directory}/${ino}`;
}

/** See `ReadLentPages`. Only a lack of descriptors is worth another attempt. */
export function* readLentPages(
  directory: string,
  places: Iterable<PagePlace>,
): Iterable<Uint8Array> {
  const files = new Map<InodeNumber, BufferedFile>();
  const descriptors: number[] = [];
  const open = (ino: InodeNumber): BufferedFile => {
    const descriptor = fs.openSync(scratchPathOf(directory, ino), FLAGS);
    const raw = rawFileOf(() => descriptor);
    const file = new BufferedFile(raw, newWindow());
    descriptors.push(descriptor);
    files.set(ino, file);
    return file;
  };
  try {
    for (const { ino, position } of places)
      yield (files.get(ino) ?? open(ino)).view({ position, length: PAGE_BYTES });
  } catch (cause) {
    const text = `Cannot read a large commit in ${directory}: ${messageOf(cause)}`;
    if (isOutOfFiles({ cause })) throw new QuorliteError('disk', text, { cause });
    throw new Error(text, { cause });
  } finally {
    for (const descriptor of descriptors) fs.closeSync(descriptor);
  }
}
