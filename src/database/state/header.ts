import { isDeepStrictEqual } from 'node:util';

import { type ByteReader, ByteWriter } from '../../base/pure/bytes.ts';
import type { DatabaseLimits } from '../../sqlite/request/database-settings.ts';

/**
 * What the catalog has decided about a database, as stored in that database's own log. Requests are
 * judged by the header, so a node with an outdated catalog cannot execute them wrongly. A database
 * has no header until the first such decision.
 */
export interface Header {
  /** Grows with each decision. A header replaces only one with the same or a lower revision. */
  readonly revision: number;
  /** Changes with each rename. A request must carry the same number. */
  readonly epoch: number;
  /** Whether the database is being replaced or dropped, and so rejects requests. */
  readonly isSealed: boolean;
  readonly limits: DatabaseLimits;
  /** The term of the application's active copy. Copies with other terms cannot write. */
  readonly writer?: number;
  /** Set if the database belongs to a volume, and takes only writes that carry `writer`. */
  readonly isOfVolume?: true;
}

const FLAG = { sealed: 1, changes: 2, volume: 4 } as const;

/** Returns the header of a database that had `current`, and has got `given`. */
export function headerAfter(current: Header | null, given: Header): Header | null {
  const isNew = given.revision > 0 && !isDeepStrictEqual(given, current);
  return isNew && given.revision >= (current?.revision ?? 0) ? given : current;
}

/**
 * Whether a write with the term `writer` must be refused. The header cannot change while a
 * transaction is open, so a check at its start covers its commit.
 */
export function isDeposed(writer: number | undefined, header: Header | null): boolean {
  return writer !== undefined && writer !== header?.writer;
}

/** Encodes a header. */
export function encodeHeader(header: Header): Uint8Array {
  const { revision, epoch, isSealed, limits, writer } = header;
  const volume = header.isOfVolume ? FLAG.volume : 0;
  const bytes = new ByteWriter(48)
    .varint(revision)
    .varint(epoch)
    .u8((isSealed ? FLAG.sealed : 0) | (limits.changes ? FLAG.changes : 0) | volume)
    .varint(limits.maxBytes)
    .varint(limits.statementTimeoutMs)
    .varint(limits.changesMaxBytes)
    .varint(limits.changesMaxAgeMs);
  if (writer !== undefined) bytes.varint(writer);
  return bytes.view();
}

/** Decodes a header. The caller checks `reader.failed`. Further fields are left unread. */
export function readHeader(reader: ByteReader): Header {
  const [revision, epoch, flags] = [reader.varint(), reader.varint(), reader.u8()];
  const limits = {
    changes: (flags & FLAG.changes) !== 0,
    maxBytes: reader.varint(),
    statementTimeoutMs: reader.varint(),
    changesMaxBytes: reader.varint(),
    changesMaxAgeMs: reader.varint(),
  };
  const volume = (flags & FLAG.volume) !== 0 && ({ isOfVolume: true } as const);
  const header = { revision, epoch, isSealed: (flags & FLAG.sealed) !== 0, limits, ...volume };
  return reader.left === 0 ? header : { ...header, writer: reader.varint() };
}
