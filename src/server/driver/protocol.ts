/**
 * The calls of a driver to the node on its machine, over a Unix socket. Both sides are always of
 * one release. A message is a u32 length, and then:
 *
 *     call    u8 kind, varint handle, the fields of that kind
 *     reply   u8 1 and the fields of the result, or u8 0 and the text of an error
 *
 * A driver has at most one call that waits for its reply. Beside the socket is a file with one
 * byte for each handle, which is 1 if its snapshot may be outdated. So a read needs no call.
 */

import type { ByteReader, ByteWriter } from '../../base/pure/bytes.ts';
import type { PageView } from '../../database/pages/page-connection.ts';
import type { ChecksumBlock, StalePages } from '../../sqlite/pages/direct-reader.ts';

/** The kinds of call, with their fields. */
export const CALL = {
  /** Text release, text absolute path, u8 `ACCESS`. The reply is varint handle, text database. */
  open: 1,
  /** Varint timeout. The reply is a view. */
  begin: 2,
  /** Varint first page, varint count. The reply is the pages. */
  read: 3,
  /** Varint timeout, u8 may wait. The reply is u8 whether the snapshot is the newest state. */
  lock: 4,
  /** Varint timeout, u8 last, u8 recorded, blob rows, pages. The reply is u8 `WRITTEN`, a view. */
  write: 5,
  /** These have no fields and no reply. */
  unlock: 6,
  release: 7,
  close: 8,
  /** U8 `WAL`. The reply is u8 whether the application has set the database to WAL mode. */
  wal: 9,
  /** Varint number. The reply is that block of the snapshot's checksums. */
  block: 10,
  /** A `FileChange`: text from, text to, u8 removes the source. Null is ''. The reply is empty. */
  changed: 16,
} as const;

/** What a `wal` call does to that mode. */
export const WAL = { keep: 0, on: 1, off: 2 } as const;

/** How a file is opened, by its number. */
export const ACCESS = ['write', 'create', 'read'] as const;

/** What has become of a `write`. Only `viewed` is followed by a view. */
export const WRITTEN = { next: 0, again: 1, committed: 2, viewed: 3 } as const;

/** The most pages in one `read` or `write`. */
export const PAGES_MAX = 256;

/** The largest message: those pages, and a piece of rows as large as a request may be. */
export const MESSAGE_BYTES_MAX = 18_874_368;

/** The environment variable through which a process finds its node. It holds a `Link` as JSON. */
export const LINK_VARIABLE = 'QUORLITE_LINK';

/** How to reach the node. */
export interface Link {
  readonly socket: string;
  /** The file that says which snapshots are outdated. */
  readonly outdated: string;
  /** Patterns of the absolute paths that stay ordinary files. */
  readonly local: readonly string[];
}

/** A snapshot. `firstPage` is empty if the content is the same, or the database has no pages. */
export interface View extends PageView {
  readonly firstPage: Uint8Array;
  readonly stalePages: StalePages;
}

const CONTENTS = ['same', 'changed', 'replaced'] as const;

/** Appends a view. */
export function writeView(writer: ByteWriter, view: View): void {
  writer.u8(CONTENTS.indexOf(view.content)).varint(view.pageCount).varint(view.reuseMs);
  writer.u8(Number(view.recordsRows)).blob(view.firstPage);
  writer.u8(Number(view.stalePages === 'all'));
  if (view.stalePages === 'all') return;
  writer.varint(view.stalePages.length);
  for (const page of view.stalePages) writer.varint(page);
}

/** Reverses `writeView`. */
export function readView(reader: ByteReader): View {
  return {
    content: CONTENTS[reader.u8()] as View['content'],
    pageCount: reader.varint(),
    reuseMs: reader.varint(),
    recordsRows: reader.u8() === 1,
    firstPage: reader.blob(),
    stalePages:
      reader.u8() === 1 ? 'all' : Array.from({ length: reader.varint() }, () => reader.varint()),
  };
}

/** Appends a block of checksums, or that there is none. */
export function writeBlock(writer: ByteWriter, block: ChecksumBlock | null): void {
  writer.u8(Number(block !== null));
  if (block !== null)
    writer.text(block.path).u32(block.stamp).blob(new Uint8Array(block.sums.buffer));
}

/** Reverses `writeBlock`. */
export function readBlock(reader: ByteReader): ChecksumBlock | null {
  if (reader.u8() === 0) return null;
  return {
    path: reader.text(),
    stamp: reader.u32(),
    sums: new Uint32Array(new Uint8Array(reader.blob()).buffer),
  };
}
