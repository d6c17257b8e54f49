/** Carries blobs between nodes. */

import { ByteReader, ByteWriter, NO_BYTES } from '../../base/pure/bytes.ts';
import { encodeError } from '../../base/pure/error-table.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { GroupId, NodeId } from '../../base/pure/ids.ts';
import type { Rpc } from '../../replication/peer/rpc.ts';
import type { Index } from '../../replication/raft/entry.ts';
import { TOPIC } from '../../replication/replica/topics.ts';
import { packBody, unpackBody } from '../state/entry.ts';
import { type BlobId, type BlobPiece, type BlobSpan, isBlobId, storedBytesOf } from './format.ts';
import { readBlobRef, writeBlobRef } from './use.ts';

/** Content that is sent ahead of the transaction that names it; see `BlobUse.after`. */
export interface BlobPush {
  readonly group: GroupId;
  readonly after: Index;
  readonly pieces: readonly BlobPiece[];
}

/** Asks for a part of a blob. `key` names the folder of its volume. */
export interface BlobQuestion extends BlobSpan {
  readonly key: string;
  readonly id: BlobId;
}

/** What a node has of that part. The asking node checks it. */
export interface BlobAnswer {
  readonly confirmedLength: number;
  readonly stored: Uint8Array;
}

/** How this node answers. */
export interface BlobHandlers {
  readonly onPush: (push: BlobPush) => Promise<void>;
  readonly onRead: (question: BlobQuestion) => BlobAnswer;
}

/** The most content in one answer. Appends of all groups wait behind it on the same socket. */
export const BLOB_READ_BYTES = 1_048_576;

/** A node that has yet to store this much gets no push, and fetches at its own pace instead. */
const UNANSWERED_BYTES_MAX = 8_388_608;

const TIMEOUT_MS = 20_000;

/** Whether a text names the folder of a volume's blobs. */
export function isVolumeKey(text: string): boolean {
  return /^[0-9a-f]{32}$/.test(text);
}

/** Both ends of the messages about blobs. */
export class BlobPeers {
  readonly #rpc: Rpc;
  readonly #unansweredBytes = new Map<NodeId, number>();

  constructor(rpc: Rpc, { onPush, onRead }: BlobHandlers) {
    this.#rpc = rpc;
    this.#handle(TOPIC.blobPush, (body) => onPush(decodePush(body)).then(() => NO_BYTES));
    this.#handle(TOPIC.blobRead, (body) => encodeAnswer(onRead(decodeQuestion(body))));
  }

  /** Sends content without waiting. A node that misses it fetches it when the entry arrives. */
  push(nodes: readonly NodeId[], push: BlobPush): void {
    const ready = nodes.filter((to) => this.#count(to, 0) <= UNANSWERED_BYTES_MAX);
    if (ready.length === 0) return;
    const body = encodePush(push);
    const bytes = push.pieces.reduce((sum, { stored }) => sum + stored.length, 0);
    for (const to of ready) {
      this.#count(to, bytes);
      const question = { to, topic: TOPIC.blobPush, body, timeoutMs: TIMEOUT_MS };
      this.#rpc.ask(question, () => this.#count(to, -bytes));
    }
  }

  /** Returns null if the node is silent. @throws {QuorliteError} if the answer is malformed */
  async read(node: NodeId, { key, id, from, to }: BlobQuestion): Promise<BlobAnswer | null> {
    const body = new ByteWriter(96).text(key).text(id).varint(from).varint(to).view();
    const question = { to: node, topic: TOPIC.blobRead, body, timeoutMs: TIMEOUT_MS };
    const answer = await new Promise<Uint8Array | null>((resolve) => {
      this.#rpc.ask(question, (reply) =>
        resolve(reply.kind === 'answered' && reply.error === null ? reply.body : null),
      );
    });
    if (answer === null) return null;
    const reader = new ByteReader(answer);
    return { confirmedLength: reader.varint(), stored: readPacked(reader) };
  }

  #count(node: NodeId, change: number): number {
    const bytes = (this.#unansweredBytes.get(node) ?? 0) + change;
    if (bytes === 0) this.#unansweredBytes.delete(node);
    else this.#unansweredBytes.set(node, bytes);
    return bytes;
  }

  /** `answer` begins within the handler, so a push takes effect before the append behind it. */
  #handle(topic: number, answer: (body: Uint8Array) => Promise<Uint8Array> | Uint8Array): void {
    this.#rpc.handle(topic, (_from, body, respond) => {
      new Promise<Uint8Array>((resolve) => resolve(answer(body))).then(
        (result) => respond(null, result),
        (error: unknown) => respond(encodeError(QuorliteError.from(error, 'disk')), NO_BYTES),
      );
    });
  }
}

/** Encodes a push. */
export function encodePush({ group, after, pieces }: BlobPush): Uint8Array {
  const parts = [new ByteWriter(32).varint(group).varint(after).view()];
  for (const { ref, from, stored } of pieces)
    parts.push(...packed(writeBlobRef(new ByteWriter(64), ref).varint(from), stored));
  return Buffer.concat(parts);
}

function decodePush(body: Uint8Array): BlobPush {
  const reader = new ByteReader(body);
  const push = { group: reader.varint(), after: reader.varint(), pieces: [] as BlobPiece[] };
  do {
    const ref = readBlobRef(reader);
    const from = reader.varint();
    const stored = readPacked(reader);
    if (stored.length !== storedBytesOf({ from, to: ref.length })) throw malformed();
    push.pieces.push({ ref, from, stored });
  } while (reader.left > 0);
  return push;
}

function decodeQuestion(body: Uint8Array): BlobQuestion {
  const reader = new ByteReader(body);
  const key = reader.text();
  const id = reader.text();
  const from = reader.varint();
  const to = reader.varint();
  const isSpan = from < to && to - from <= BLOB_READ_BYTES;
  if (reader.failed || !isVolumeKey(key) || !isBlobId(id) || !isSpan) throw malformed();
  return { key, id, from, to };
}

function encodeAnswer({ confirmedLength, stored }: BlobAnswer): Uint8Array {
  return Buffer.concat(packed(new ByteWriter(32).varint(confirmedLength), stored));
}

/** Returns `head` and then `stored`, which is compressed unless it looks random. */
function packed(head: ByteWriter, stored: Uint8Array): Uint8Array[] {
  const { compression, bytes } = packBody(stored);
  return [head.u8(compression).varint(bytes.length).view(), bytes];
}

function readPacked(reader: ByteReader): Uint8Array {
  const stored = unpackBody({ compression: reader.u8(), bytes: reader.blob() });
  if (reader.failed || stored === null || stored === 'newer') throw malformed();
  return stored;
}

function malformed(): QuorliteError {
  return new QuorliteError('invalid-request', 'Malformed message about a blob');
}
