import { assert, must } from '../../src/base/pure/assert.ts';
import { ByteWriter } from '../../src/base/pure/bytes.ts';
import type { NodeId } from '../../src/base/pure/ids.ts';
import { decodePacket, encodePacket } from '../../src/replication/peer/codec.ts';
import { type Frame, FrameReader } from '../../src/replication/peer/frame.ts';
import type { Packet } from '../../src/replication/peer/transport.ts';
import { TOPIC } from '../../src/replication/replica/topics.ts';

const FRAME_BYTES_MAX = 64 * 1024 * 1024;

const writer = new ByteWriter(4096);

/** Encodes and decodes `packet` with the real wire codec. */
export function throughCodec(packet: Packet, from: NodeId, to: NodeId): Packet {
  writer.reset();
  encodePacket(writer, packet);
  const frames: Frame[] = [];
  const problem = new FrameReader(FRAME_BYTES_MAX).push(writer.copy(), (frame) => {
    frames.push(frame);
    return true;
  });
  assert(problem === null, () => `Cannot decode a frame that was just encoded: ${problem}`);
  const frame = must(frames[0], () => `No frame was decoded for a ${packet.kind} packet`);
  const decoded = decodePacket(frame, { from, to });
  assert(
    typeof decoded !== 'string',
    () => `Cannot decode an encoded ${packet.kind} packet: ${JSON.stringify(decoded)}`,
  );
  return decoded;
}

/** Whether `packet` is a consensus message, which may be lost, duplicated or reordered. */
export function isConsensusPacket(packet: Packet): boolean {
  if (packet.kind !== 'note') return packet.kind === 'raft';
  return (
    packet.topic === TOPIC.chain || packet.topic === TOPIC.chainEntries || isBeatPacket(packet)
  );
}

/** Whether `packet` has the heartbeats of many groups, or their replies. */
export function isBeatPacket(packet: Packet): boolean {
  return (
    packet.kind === 'note' && (packet.topic === TOPIC.beat || packet.topic === TOPIC.beatReply)
  );
}
