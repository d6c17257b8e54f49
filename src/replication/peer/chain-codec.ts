import { ByteReader, ByteWriter } from '../../base/pure/bytes.ts';
import type { ChainMessage } from '../chain/message.ts';
import { type Ends, readEntries, writeEntries } from './message-codec.ts';

/**
 * The version of the message format. Messages of another version are rejected. A field that is
 * added at the end of a message needs no new version, because older nodes ignore trailing bytes.
 */
const FORMAT = 1;

/** A message kind is encoded as its index in this list. */
const KINDS: readonly ChainMessage['kind'][] = [
  'forward',
  'acknowledge',
  'version-query',
  'version-reply',
  'fenced',
];

/** Encodes a chain replication message as the body of a one-way packet. */
export function encodeChainMessage(message: ChainMessage): Uint8Array {
  const entries = message.kind === 'forward' ? message.entries : [];
  const writer = new ByteWriter(entries.reduce((sum, { data }) => sum + data.length + 17, 64));
  writer.u8(FORMAT).u8(KINDS.indexOf(message.kind)).varint(message.epoch);
  switch (message.kind) {
    case 'forward':
      writer.varint(message.previous.index).varint(message.previous.term);
      writer.varint(message.durable).varint(message.commit).u8(Number(message.wantsReply));
      writeEntries(writer, message);
      break;
    case 'acknowledge':
      writer.varint(message.received).varint(message.commit).u8(Number(message.hasGap));
      break;
    case 'version-query':
      writer.varint(message.queryId);
      break;
    case 'version-reply':
      writer.varint(message.queryId).varint(message.commit);
      break;
    case 'fenced':
      writer.text(message.incarnation);
  }
  return writer.view();
}

/** Decodes a chain replication message. Returns null if malformed or of another version. */
export function decodeChainMessage(body: Uint8Array, ends: Ends): ChainMessage | null {
  const reader = new ByteReader(body);
  const message = reader.u8() === FORMAT ? read(reader, ends) : null;
  return reader.failed ? null : message;
}

function read(reader: ByteReader, { from, to }: Ends): ChainMessage | null {
  const kind = KINDS[reader.u8()];
  if (kind === undefined) return null;
  const envelope = { from, to, epoch: reader.varint() };
  switch (kind) {
    case 'forward': {
      const previous = { index: reader.varint(), term: reader.varint() };
      const indexes = { previous, durable: reader.varint(), commit: reader.varint() };
      const wantsReply = reader.u8() === 1;
      return { kind, ...envelope, ...indexes, wantsReply, entries: readEntries(reader, previous) };
    }
    case 'acknowledge': {
      const indexes = { received: reader.varint(), commit: reader.varint() };
      return { kind, ...envelope, ...indexes, hasGap: reader.u8() === 1 };
    }
    case 'version-query':
      return { kind, ...envelope, queryId: reader.varint() };
    case 'version-reply':
      return { kind, ...envelope, queryId: reader.varint(), commit: reader.varint() };
    case 'fenced':
      return { kind, ...envelope, incarnation: reader.text() };
  }
}
