import { checksum } from '../../src/base/disk/crc.ts';
import type { Scratch } from '../../src/volume/core/ports.ts';
import { type InodeNumber, PAGE_BYTES } from '../../src/volume/core/protocol.ts';
import { Content } from './folder.ts';

/** Returns scratch files that live in memory. Each use spoils the last view, as a window may. */
export function memoryScratch(): Scratch {
  const files = new Map<InodeNumber, Content>();
  let viewed: Uint8Array | null = null;
  const contentOf = (ino: InodeNumber): Content => {
    viewed?.fill(0xaa);
    viewed = null;
    return files.get(ino) ?? new Content();
  };
  return {
    read: (ino, { position, length }) => contentOf(ino).readPadded(position, length),
    view: (ino, { position, length }) => {
      viewed = contentOf(ino).readPadded(position, length);
      return viewed;
    },
    lend: (places) =>
      places.reduce(
        (sum, { ino, position }) => checksum(contentOf(ino).readPadded(position, PAGE_BYTES), sum),
        0,
      ),
    writeBacklog: () => true,
    write: (ino, position, data) => void files.set(ino, contentOf(ino).written(position, data)),
    resize: (ino, size) => void files.set(ino, contentOf(ino).resized(size)),
    remove: (ino) => void files.delete(ino),
  };
}
