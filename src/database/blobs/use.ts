/**
 * The field in which a request and its log entry name blobs. An entry may have several in a row.
 *
 *     varint after
 *     varint bytes
 *     varint number of references, each: text id, varint length, u32 sum
 */

import { ByteReader, ByteWriter } from '../../base/pure/bytes.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { Entry, Index } from '../../replication/raft/entry.ts';
import { blobFieldOf } from '../state/entry.ts';
import { BLOB_BYTES_MAX, type BlobRef, isBlobId } from './format.ts';

/** Each transaction that may change a folder's table of blobs has one, even without references. */
export interface BlobUse {
  /** The writer's previous log index. No use can take effect after one with a higher index has. */
  readonly after: Index;
  /** How much content the transaction appends. */
  readonly bytes: number;
  /** The blobs to which it appends, with their new lengths. */
  readonly refs: readonly BlobRef[];
}

const NO_USES: readonly BlobUse[] = [];

/** Encodes the field. */
export function encodeBlobUse({ after, bytes, refs }: BlobUse): Uint8Array {
  const writer = new ByteWriter(64).varint(after).varint(bytes).varint(refs.length);
  for (const ref of refs) writeBlobRef(writer, ref);
  return writer.view();
}

/** @throws {QuorliteError} `invalid-request` if the field is malformed */
export function decodeBlobUses(field: Uint8Array): BlobUse[] {
  const reader = new ByteReader(field);
  const uses: BlobUse[] = [];
  while (reader.left > 0 && !reader.failed) {
    const after = reader.varint();
    const bytes = reader.varint();
    const refs: BlobRef[] = [];
    for (let left = reader.varint(); left > 0 && !reader.failed; left--)
      refs.push(readBlobRef(reader));
    uses.push({ after, bytes, refs });
  }
  if (reader.failed) throw new QuorliteError('invalid-request', 'Malformed list of blobs');
  return uses;
}

/** Returns the uses in an entry of a database's log. */
export function blobUsesIn({ kind, data }: Pick<Entry, 'kind' | 'data'>): readonly BlobUse[] {
  const field = kind === 'normal' ? blobFieldOf(data) : null;
  return field === null ? NO_USES : decodeBlobUses(field);
}

/** Appends a reference. */
export function writeBlobRef(writer: ByteWriter, { id, length, sum }: BlobRef): ByteWriter {
  return writer.text(id).varint(length).u32(sum);
}

/** Reads a reference. The caller checks `reader.failed`. */
export function readBlobRef(reader: ByteReader): BlobRef {
  const ref = { id: reader.text(), length: reader.varint(), sum: reader.u32() };
  if (!isBlobId(ref.id) || ref.length > BLOB_BYTES_MAX) reader.fail();
  return ref;
}
