import type { ResultFormat } from './format.ts';
import { HranaWriter } from './hrana-writer.ts';
import type { RowsWriter, SendPiece } from './rows-writer.ts';
import { RqliteWriter } from './rqlite-writer.ts';
import { TypedWriter } from './typed-writer.ts';

/** Creates the writer for a format. A streaming format passes pieces of its output to `send`. */
export function createRowsWriter(format: ResultFormat, send: SendPiece | null = null): RowsWriter {
  switch (format.protocol) {
    case 'rqlite':
      return new RqliteWriter(format);
    case 'hrana':
      return new HranaWriter({ isCursor: false });
    case 'hrana-cursor':
      return new HranaWriter({ isCursor: true });
    case 'typed':
      return new TypedWriter(send);
  }
}
