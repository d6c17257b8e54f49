import { type ByteReader, ByteWriter } from '../../base/pure/bytes.ts';
import type { Index } from '../../replication/raft/entry.ts';

/** The row changes of one log entry. */
export interface ChangeRecord {
  readonly index: Index;
  /** When the leader created the entry, in milliseconds since 1970. */
  readonly clockMs: number;
  /** How `bytes` are compressed (database/state/entry.ts). */
  readonly compression: number;
  /** The changes, encoded as described in layout.ts. */
  readonly bytes: Uint8Array;
}

/**
 * Encodes each record as `index` (varint), `clockMs` (unsigned 53-bit integer), `compression` (one
 * byte), and `bytes` prefixed with their length.
 */
export function encodeRecords(records: readonly ChangeRecord[]): Uint8Array {
  const bytes = records.reduce((sum, { bytes }) => sum + bytes.length + 32, 0);
  const writer = new ByteWriter(bytes);
  for (const { index, clockMs, compression, bytes } of records)
    writer.varint(index).u53(clockMs).u8(compression).blob(bytes);
  return writer.view();
}

/** Decodes the output of `encodeRecords`. The records share memory with the input. */
export function readRecords(reader: ByteReader): ChangeRecord[] {
  const records: ChangeRecord[] = [];
  while (reader.left > 0 && !reader.failed) {
    const [index, clockMs, compression] = [reader.varint(), reader.u53(), reader.u8()];
    records.push({ index, clockMs, compression, bytes: reader.blob() });
  }
  return records;
}
