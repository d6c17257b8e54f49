/** The notes in which two nodes exchange heartbeats. docs/internals/wire.md has the rules. */

import { ByteReader, ByteWriter } from '../../../base/pure/bytes.ts';
import type { GroupId } from '../../../base/pure/ids.ts';
import type { Heartbeat, HeartbeatReply } from '../../raft/message.ts';

const VERSION = 1;

/** With these limits, a note fits the control channel, which keeps the notes in order. */
export const ITEMS_MAX = 256;
/** With more unconfirmed groups, a reply confirms none. */
export const UNCONFIRMED_MAX = 1024;

const KINDS = ['once', 'standing', 'ended'] as const;
const RECOVERING = 1;
const UNFIT = 4;

/** What a leader says about one group. It replaces the group's standing heartbeat, if any. */
export interface BeatItem extends Pick<Heartbeat, 'term' | 'commit' | 'readSequence'> {
  readonly group: GroupId;
  /** A heartbeat for this beat only, one for all later beats too, or none. */
  readonly kind: (typeof KINDS)[number];
  /** For a standing heartbeat, what the leader takes each confirmation to say. */
  readonly fit: boolean;
}

/** One note of a beat. */
export interface Beat {
  /** Counts the notes on a connection, from 1. */
  readonly sequence: number;
  readonly sentAtMs: number;
  /** False if more notes of the same beat follow. */
  readonly isLast: boolean;
  readonly items: readonly BeatItem[];
}

/** The reply of one group. */
export interface ReplyItem extends Omit<HeartbeatReply, 'kind' | 'from' | 'to'> {
  readonly group: GroupId;
}

/** Answers all standing heartbeats of a beat, but for those of the `unconfirmed` groups. */
export interface Confirmation {
  /** The sequence number since which no note is missing. Earlier ones are forgotten. */
  readonly since: number;
  readonly sentAtMs: number;
  readonly unconfirmed: readonly GroupId[];
}

/** One note of the reply to a beat. */
export interface BeatReply {
  readonly confirmation: Confirmation | null;
  readonly items: readonly ReplyItem[];
}

/** Returns the body of a note with `TOPIC.beat`. */
export function encodeBeat({ sequence, sentAtMs, isLast, items }: Beat): Uint8Array {
  const writer = new ByteWriter(32 + 16 * items.length).u8(VERSION);
  writer.varint(sequence).f64(sentAtMs).u8(Number(isLast)).varint(items.length);
  for (const { group, kind, fit, term, commit, readSequence } of items) {
    writer.varint(group).u8(KINDS.indexOf(kind) | (fit ? 0 : UNFIT));
    writer.varint(term).varint(commit).varint(readSequence);
  }
  return writer.view();
}

/** Returns null for a malformed note, or one of another version. */
export function decodeBeat(body: Uint8Array): Beat | null {
  const reader = new ByteReader(body);
  if (reader.u8() !== VERSION) return null;
  const sequence = reader.varint();
  const sentAtMs = readTime(reader);
  const isLast = reader.u8() === 1;
  const items: BeatItem[] = [];
  for (let left = reader.varint(); left > 0 && !reader.failed; left--) {
    const group = reader.varint();
    const flags = reader.u8();
    const kind = KINDS[flags & ~UNFIT];
    if (kind === undefined) return null;
    const term = reader.varint();
    const commit = reader.varint();
    const readSequence = reader.varint();
    items.push({ group, kind, fit: (flags & UNFIT) === 0, term, commit, readSequence });
  }
  return reader.failed || sequence === 0 ? null : { sequence, sentAtMs, isLast, items };
}

/** Returns the body of a note with `TOPIC.beatReply`. */
export function encodeBeatReply({ confirmation, items }: BeatReply): Uint8Array {
  const writer = new ByteWriter(32 + 16 * items.length).u8(VERSION);
  if (confirmation === null) writer.varint(0);
  else {
    const { since, sentAtMs, unconfirmed } = confirmation;
    writer.varint(since).f64(sentAtMs).varint(unconfirmed.length);
    for (const group of unconfirmed) writer.varint(group);
  }
  writer.varint(items.length);
  for (const { group, recovering, fit, term, readSequence, sentAtMs } of items) {
    writer.varint(group).u8((recovering ? RECOVERING : 0) | (fit ? 0 : UNFIT));
    writer.varint(term).varint(readSequence).f64(sentAtMs);
  }
  return writer.view();
}

/** Returns null for a malformed note, or one of another version. */
export function decodeBeatReply(body: Uint8Array): BeatReply | null {
  const reader = new ByteReader(body);
  if (reader.u8() !== VERSION) return null;
  const confirmation = readConfirmation(reader);
  const items: ReplyItem[] = [];
  for (let left = reader.varint(); left > 0 && !reader.failed; left--) {
    const group = reader.varint();
    const flags = reader.u8();
    items.push({
      group,
      recovering: (flags & RECOVERING) !== 0,
      fit: (flags & UNFIT) === 0,
      term: reader.varint(),
      readSequence: reader.varint(),
      sentAtMs: readTime(reader),
    });
  }
  return reader.failed ? null : { confirmation, items };
}

function readConfirmation(reader: ByteReader): Confirmation | null {
  const since = reader.varint();
  if (since === 0) return null;
  const sentAtMs = readTime(reader);
  const unconfirmed: GroupId[] = [];
  for (let left = reader.varint(); left > 0 && !reader.failed; left--)
    unconfirmed.push(reader.varint());
  return { since, sentAtMs, unconfirmed };
}

function readTime(reader: ByteReader): number {
  const ms = reader.f64();
  if (!Number.isFinite(ms)) reader.fail();
  return ms;
}
