import { dump } from '../../sqlite/execute/dump.ts';
import { type BaseFile, PAGE_BYTES } from '../../sqlite/pages/base-file.ts';
import { toPlain } from '../../sqlite/pages/first-page.ts';
import type { PageReader } from '../../sqlite/pages/page-reader.ts';
import type { BackupContent } from '../../sqlite/request/backup.ts';
import type { SendPiece } from '../../sqlite/result/rows-writer.ts';
import type { Connection } from '../../sqlite/wasm/connection.ts';
import { TemporaryFile } from './temporary-file.ts';

/** The number of database pages in each chunk of a streamed backup. */
const PIECE_PAGES = 64;

/** The name of the file that VACUUM writes. */
export const VACUUMED = 'vacuumed';

/** The output file of VACUUM INTO. It stays readable after SQLite has closed it. */
export class VacuumedFile extends TemporaryFile {
  override close(): void {
    // The file still has to be read; `drop` closes it.
  }

  drop(): void {
    super.close();
  }
}

/** The inputs of a backup. */
export interface BackupSource {
  /** Reads the database pages, from one snapshot that must not change until the backup ends. */
  readonly reader: Pick<PageReader, 'pageCount' | 'read'>;
  /** Connects to the snapshot being backed up. The connection must allow `VACUUM INTO`. */
  readonly connect: () => Connection;
  readonly vacuumed: () => VacuumedFile | null;
}

/** Passes a backup to `send`, piece by piece. */
export function writeBackup(
  content: BackupContent,
  { reader, connect, vacuumed }: BackupSource,
  send: SendPiece,
): void {
  const { format, tables } = content;
  if (needsSqlite(content, reader)) {
    const connection = connect();
    try {
      if (format === 'sql') dump(connection, tables, send);
      else connection.exec(`VACUUM INTO '${VACUUMED}'`);
    } finally {
      connection.close();
    }
  }
  if (format === 'sql') return;
  const file = vacuumed();
  const read = file === null ? reader.read.bind(reader) : file.copy.bind(file);
  const pages: BaseFile = {
    pageCount: file === null ? reader.pageCount : file.size() / PAGE_BYTES,
    read: (page, into, at) => read((page - 1) * PAGE_BYTES, PAGE_BYTES, into, at),
  };
  for (const piece of filePieces(pages, content)) send(piece);
}

/** Whether a backup is more than the pages of the database. */
export function needsSqlite(
  { format, vacuum }: BackupContent,
  { pageCount }: Pick<BaseFile, 'pageCount'>,
): boolean {
  // A database that was never written has no page. VACUUM gives its file a header.
  return format === 'sql' || vacuum || pageCount === 0;
}

/** Yields `pages` as an ordinary SQLite file. Each piece has its own memory. */
export function* filePieces(
  pages: BaseFile,
  { format }: Pick<BackupContent, 'format'>,
): Generator<Uint8Array> {
  for (let first = 0; first < pages.pageCount; first += PIECE_PAGES) {
    const count = Math.min(PIECE_PAGES, pages.pageCount - first);
    const piece = new Uint8Array(Buffer.allocUnsafeSlow(count * PAGE_BYTES).buffer);
    for (let at = 0; at < count; at++) pages.read(first + at + 1, piece, at * PAGE_BYTES);
    if (first === 0) toPlain(piece, format === 'binary');
    yield piece;
  }
}
