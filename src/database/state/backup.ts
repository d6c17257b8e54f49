import { dump } from '../../sqlite/execute/dump.ts';
import { PAGE_BYTES } from '../../sqlite/pages/base-file.ts';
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
  readonly reader: PageReader;
  /** Connects to the snapshot being backed up. The connection must allow `VACUUM INTO`. */
  readonly connect: () => Connection;
  readonly vacuumed: () => VacuumedFile | null;
}

/** Passes a backup to `send`, piece by piece. */
export function writeBackup(
  { format, tables, vacuum }: BackupContent,
  { reader, connect, vacuumed }: BackupSource,
  send: SendPiece,
): void {
  // A database that was never written has no page. VACUUM gives its file a header.
  if (format === 'sql' || vacuum || reader.pageCount === 0) {
    const connection = connect();
    try {
      if (format === 'sql') dump(connection, tables, send);
      else connection.exec(`VACUUM INTO '${VACUUMED}'`);
    } finally {
      connection.close();
    }
  }
  if (format === 'sql') return;
  const isWal = format === 'binary';
  const file = vacuumed();
  if (file === null) {
    const { pageCount } = reader;
    sendPages({ pageCount, isWal, read: reader.read.bind(reader) }, send);
  } else {
    const pageCount = file.size() / PAGE_BYTES;
    sendPages({ pageCount, isWal, read: file.copy.bind(file) }, send);
  }
}

interface Pages {
  readonly pageCount: number;
  readonly isWal: boolean;
  /** Copies `length` bytes at `offset` of the file to position `at` of the buffer `into`. */
  readonly read: (offset: number, length: number, into: Uint8Array, at: number) => void;
}

function sendPages({ pageCount, isWal, read }: Pages, send: SendPiece): void {
  const piece = new Uint8Array(PIECE_PAGES * PAGE_BYTES);
  for (let first = 0; first < pageCount; first += PIECE_PAGES) {
    const length = Math.min(PIECE_PAGES, pageCount - first) * PAGE_BYTES;
    for (let at = 0; at < length; at += PAGE_BYTES)
      read(first * PAGE_BYTES + at, PAGE_BYTES, piece, at);
    if (first === 0) toPlain(piece, isWal);
    send(piece.subarray(0, length));
  }
}
