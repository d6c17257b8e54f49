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
}

const FLAG = { sealed: 1, changes: 2 } as const;

/** Encodes a header. docs/formats.md has the layout. */
export function encodeHeader({ revision, epoch, isSealed, limits }: Header): Uint8Array {
  return new ByteWriter(48)
    .varint(revision)
    .varint(epoch)
    .u8((isSealed ? FLAG.sealed : 0) | (limits.changes ? FLAG.changes : 0))
    .varint(limits.maxBytes)
    .varint(limits.statementTimeoutMs)
    .varint(limits.changesMaxBytes)
    .varint(limits.changesMaxAgeMs)
    .view();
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
  return { revision, epoch, isSealed: (flags & FLAG.sealed) !== 0, limits };
}
