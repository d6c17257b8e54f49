import { ByteReader, ByteWriter, decodeText, encodeText } from '../../../base/pure/bytes.ts';
import { decodeConfig, encodeConfig } from '../../raft/config-codec.ts';
import type { SnapshotMark } from '../../raft/effects.ts';

const VERSION = 1;

/**
 * A snapshot chunk sent to a follower. The leader sends an empty chunk to ask how many bytes the
 * follower already has.
 */
export interface SnapshotPiece {
  readonly mark: SnapshotMark;
  /** SHA-256 of the whole snapshot, in hexadecimal. */
  readonly hash: string;
  /** Size of the whole snapshot in bytes. */
  readonly size: number;
  readonly offset: number;
  readonly bytes: Uint8Array;
}

/** A follower's response to a snapshot chunk. */
export type SnapshotAnswer =
  /** The sender should continue at `offset`. */
  | { readonly kind: 'continue'; readonly offset: number }
  /** The follower has durably stored everything that the snapshot covers. */
  | { readonly kind: 'installed' }
  /** The follower rejected the snapshot. */
  | { readonly kind: 'refused'; readonly reason: string };

/** Encodes a snapshot chunk. */
export function encodePiece(piece: SnapshotPiece): Uint8Array {
  return new ByteWriter(piece.bytes.length + 1024)
    .u8(VERSION)
    .u53(piece.mark.index)
    .u53(piece.mark.term)
    .blob(encodeConfig(piece.mark.config))
    .text(piece.hash)
    .u53(piece.size)
    .u53(piece.offset)
    .blob(piece.bytes)
    .view();
}

/** Decodes a snapshot chunk. Returns null if it is malformed. */
export function decodePiece(body: Uint8Array): SnapshotPiece | null {
  const reader = new ByteReader(body);
  if (reader.u8() !== VERSION) return null;
  const index = reader.u53();
  const term = reader.u53();
  const config = decodeConfig(reader.blob());
  const hash = reader.text();
  const size = reader.u53();
  const offset = reader.u53();
  const bytes = reader.blob();
  if (reader.failed || config === null || !/^[0-9a-f]{64}$/.test(hash)) return null;
  return { mark: { index, term, config }, hash, size, offset, bytes };
}

/** Encodes the response to a chunk. */
export function encodeAnswer(answer: SnapshotAnswer): Uint8Array {
  return encodeText(JSON.stringify(answer));
}

/** Decodes the response to a chunk. A malformed response counts as a refusal. */
export function decodeAnswer(body: Uint8Array): SnapshotAnswer {
  try {
    const answer = JSON.parse(decodeText(body)) as Partial<Record<string, unknown>>;
    const offset = answer['offset'];
    if (answer['kind'] === 'continue' && typeof offset === 'number') {
      return { kind: 'continue', offset };
    }
    if (answer['kind'] === 'installed') return { kind: 'installed' };
    return { kind: 'refused', reason: String(answer['reason']) };
  } catch {
    return { kind: 'refused', reason: 'malformed response' };
  }
}
