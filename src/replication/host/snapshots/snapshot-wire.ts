import { ByteReader, ByteWriter, decodeText, encodeText } from '../../../base/pure/bytes.ts';
import { decodeConfig, encodeConfig } from '../../raft/config-codec.ts';
import type { SnapshotMark } from '../../raft/effects.ts';
import { type ChunkPatch, HASH_BYTES, PATCHED_BYTES_MAX } from './snapshot-patch.ts';

/** A patch goes only to a node that has answered with hashes. */
const VERSION = { plain: 1, patch: 2 } as const;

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
  /** Empty if the chunk is a `patch`. */
  readonly bytes: Uint8Array;
  /** Asks for the hashes of this many bytes of the basis. */
  readonly nextBytes?: number;
  readonly patch?: ChunkPatch;
}

/** A follower's response to a snapshot chunk. */
export type SnapshotAnswer =
  /** The sender should continue at `offset`. `hashes` are those of the basis from there on. */
  | { readonly kind: 'continue'; readonly offset: number; readonly hashes?: Uint8Array }
  /** The follower has durably stored everything that the snapshot covers. */
  | { readonly kind: 'installed' }
  /** The follower has a snapshot, and fetches its blobs. The sender should ask again. */
  | { readonly kind: 'fetching' }
  /** The follower rejected the snapshot. */
  | { readonly kind: 'refused'; readonly reason: string };

/** Encodes a snapshot chunk. */
export function encodePiece(piece: SnapshotPiece): Uint8Array {
  const { patch, nextBytes = 0 } = piece;
  const writer = new ByteWriter((patch?.packed ?? piece.bytes).length + 1024)
    .u8(patch === undefined ? VERSION.plain : VERSION.patch)
    .u53(piece.mark.index)
    .u53(piece.mark.term)
    .blob(encodeConfig(piece.mark.config))
    .text(piece.hash)
    .u53(piece.size)
    .u53(piece.offset)
    .blob(piece.bytes)
    .u32(nextBytes);
  if (patch !== undefined) writer.u32(patch.length).raw(patch.hash).blob(patch.packed);
  return writer.view();
}

/** Decodes a snapshot chunk. Returns null if it is malformed. */
export function decodePiece(body: Uint8Array): SnapshotPiece | null {
  const reader = new ByteReader(body);
  const version = reader.u8();
  if (version !== VERSION.plain && version !== VERSION.patch) return null;
  const index = reader.u53();
  const term = reader.u53();
  const config = decodeConfig(reader.blob());
  const hash = reader.text();
  const size = reader.u53();
  const offset = reader.u53();
  const bytes = reader.blob();
  const nextBytes = reader.u32();
  const patch = version === VERSION.patch ? readPatch(reader) : null;
  if (Math.max(nextBytes, patch?.length ?? 0) > PATCHED_BYTES_MAX) return null;
  if (reader.failed || config === null || !/^[0-9a-f]{64}$/.test(hash)) return null;
  return {
    mark: { index, term, config },
    hash,
    size,
    offset,
    bytes,
    nextBytes,
    ...(patch && { patch }),
  };
}

function readPatch(reader: ByteReader): ChunkPatch {
  return { length: reader.u32(), hash: reader.raw(HASH_BYTES), packed: reader.blob() };
}

/** Encodes the response to a chunk. */
export function encodeAnswer(answer: SnapshotAnswer): Uint8Array {
  const hashes = 'hashes' in answer ? Buffer.from(answer.hashes).toString('base64') : undefined;
  return encodeText(JSON.stringify({ ...answer, hashes }));
}

/** Decodes the response to a chunk. A malformed response counts as a refusal. */
export function decodeAnswer(body: Uint8Array): SnapshotAnswer {
  try {
    const answer = JSON.parse(decodeText(body)) as Partial<Record<string, unknown>>;
    const { offset, hashes } = answer;
    if (answer['kind'] === 'continue' && typeof offset === 'number') {
      if (typeof hashes !== 'string') return { kind: 'continue', offset };
      return { kind: 'continue', offset, hashes: Buffer.from(hashes, 'base64') };
    }
    if (answer['kind'] === 'installed') return { kind: 'installed' };
    if (answer['kind'] === 'fetching') return { kind: 'fetching' };
    return { kind: 'refused', reason: String(answer['reason']) };
  } catch {
    return { kind: 'refused', reason: 'malformed response' };
  }
}
