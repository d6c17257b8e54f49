import { assert } from '../../base/pure/assert.ts';
import { ByteReader, ByteWriter } from '../../base/pure/bytes.ts';
import { type Frame, beginFrame, endFrame } from './frame.ts';
import { type Ends, MESSAGE_KINDS, decodeMessage, encodeMessage } from './message-codec.ts';
import type { Channel, Packet } from './transport.ts';
import { BULK_TOPICS_FROM } from './transport.ts';

/** Frame kinds of non-Raft packets. Those of Raft messages are in `MESSAGE_KINDS`. */
export const PACKET_KINDS: Record<Exclude<Packet['kind'], 'raft'>, number> = {
  note: 16,
  call: 17,
  answer: 18,
};

/** The largest packet body on the control channel. Larger packets use the bulk channel. */
export const CONTROL_BODY_BYTES_MAX: number = 16 * 1024;

const ERROR = 1;

/** Appends a packet to `writer` as one frame. */
export function encodePacket(writer: ByteWriter, packet: Packet): void {
  const at = beginFrame(writer);
  switch (packet.kind) {
    case 'raft': {
      const flags = encodeMessage(writer, packet.message);
      const kind = MESSAGE_KINDS[packet.message.kind];
      endFrame(writer, at, { kind, flags, group: packet.group });
      break;
    }
    case 'note':
      writer.u16(packet.topic).raw(packet.body);
      endFrame(writer, at, { kind: PACKET_KINDS.note, flags: 0, group: packet.group });
      break;
    case 'call':
      assertCallId(packet.callId);
      writer.varint(packet.callId).u16(packet.topic).raw(packet.body);
      endFrame(writer, at, { kind: PACKET_KINDS.call, flags: 0, group: packet.group });
      break;
    case 'answer':
      assertCallId(packet.callId);
      writer.varint(packet.callId);
      if (packet.error !== null) writer.text(packet.error);
      writer.raw(packet.body);
      endFrame(writer, at, {
        kind: PACKET_KINDS.answer,
        flags: packet.error === null ? 0 : ERROR,
        group: 0,
      });
      break;
  }
}

/** Returns the frame of a call in two parts, of which the second is its body, without a copy. */
export function partsOfCall({
  callId,
  group,
  topic,
  body,
}: Extract<Packet, { kind: 'call' }>): Uint8Array[] {
  assertCallId(callId);
  const writer = new ByteWriter(64);
  const at = beginFrame(writer);
  writer.varint(callId).u16(topic);
  endFrame(writer, at, { kind: PACKET_KINDS.call, flags: 0, group, tail: body });
  return [writer.view(), body];
}

/**
 * Decodes a frame into a packet, or returns an error message. The packet's byte arrays share memory
 * with the frame; they are not copied.
 */
export function decodePacket(frame: Frame, ends: Ends): Packet | string {
  const reader = new ByteReader(frame.payload);
  const packet = read(frame, reader, ends);
  if (packet === null) return `received a frame of unknown kind ${frame.kind}`;
  if (reader.failed || reader.left > 0) return `received a malformed frame of kind ${frame.kind}`;
  return packet;
}

/**
 * Returns the channel for a packet. Raft append messages always use the bulk channel, even if they
 * are small. On the control channel, an append could overtake earlier ones, and the follower would
 * reject it because the preceding entries are missing.
 */
export function channelOf(packet: Packet): Channel {
  if (packet.kind === 'raft') return packet.message.kind === 'append' ? 'bulk' : 'control';
  if (packet.kind !== 'answer' && packet.topic >= BULK_TOPICS_FROM) return 'bulk';
  return packet.body.length > CONTROL_BODY_BYTES_MAX ? 'bulk' : 'control';
}

/** Returns an upper bound on a packet's encoded payload size, without encoding it. */
export function payloadBytesMax(packet: Packet): number {
  if (packet.kind !== 'raft') {
    const text = packet.kind === 'answer' && packet.error !== null ? packet.error.length * 3 : 0;
    return packet.body.length + text + 24;
  }
  // Apart from its entries, a Raft message has at most seven 8-byte numbers, so 64 bytes suffice.
  if (packet.message.kind !== 'append') return 64;
  let bytes = 64;
  // Per-entry overhead: up to 1 byte for the kind, 8 for the term and 8 for the length.
  for (const { data } of packet.message.entries) bytes += data.length + 17;
  return bytes;
}

function read(frame: Frame, reader: ByteReader, ends: Ends): Packet | null {
  const { kind, flags, group } = frame;
  switch (kind) {
    case PACKET_KINDS.note: {
      if (flags !== 0) reader.fail();
      const topic = reader.u16();
      return { kind: 'note', group, topic, body: reader.raw(reader.left) };
    }
    case PACKET_KINDS.call: {
      if (flags !== 0) reader.fail();
      const callId = reader.varint();
      const topic = reader.u16();
      return { kind: 'call', callId, group, topic, body: reader.raw(reader.left) };
    }
    case PACKET_KINDS.answer: {
      if ((flags & ~ERROR) !== 0 || group !== 0) reader.fail();
      const callId = reader.varint();
      const error = flags === ERROR ? reader.text() : null;
      return { kind: 'answer', callId, error, body: reader.raw(reader.left) };
    }
    default: {
      const message = decodeMessage(kind, flags, reader, ends);
      return message && { kind: 'raft', group, message };
    }
  }
}

function assertCallId(callId: number): void {
  assert(Number.isSafeInteger(callId) && callId >= 0, () => `${callId} is not a valid call id`);
}
