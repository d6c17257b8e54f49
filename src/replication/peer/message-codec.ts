import { assert, unreachable } from '../../base/pure/assert.ts';
import type { ByteReader, ByteWriter } from '../../base/pure/bytes.ts';
import type { NodeId } from '../../base/pure/ids.ts';
import type { Entry, EntryKind, Position } from '../raft/entry.ts';
import type { Append, AppendReply, HeartbeatReply, Message } from '../raft/message.ts';

/** A message's sender and receiver. They are known from the connection and are not encoded. */
export interface Ends {
  readonly from: NodeId;
  readonly to: NodeId;
}

/** The frame kind of each Raft message. These numbers are sent to peers, so never change them. */
export const MESSAGE_KINDS: Record<Message['kind'], number> = {
  'pre-vote': 32,
  'pre-vote-reply': 33,
  vote: 34,
  'vote-reply': 35,
  append: 36,
  'append-reply': 37,
  heartbeat: 38,
  'heartbeat-reply': 39,
  'timeout-now': 40,
  'read-request': 41,
  'read-reply': 42,
};

const GRANTED = 1;
const TRANSFER = 1;
const RECOVERING = 1;
const HINT = 2;
const UNFIT = 4;
const INDEX = 1;

const ENTRY_KINDS: readonly EntryKind[] = ['normal', 'config', 'noop'];
const ENTRY_CODES: Record<EntryKind, number> = { normal: 0, config: 1, noop: 2 };

/** Minimum size of an encoded entry: one byte each for its kind, term and length. */
const ENTRY_BYTES_MIN = 3;

/** Writes the payload of a message; returns the flags of its frame. */
export function encodeMessage(writer: ByteWriter, message: Message): number {
  number(writer, message.term);
  switch (message.kind) {
    case 'pre-vote':
      position(writer, message.last);
      return 0;
    case 'pre-vote-reply':
    case 'vote-reply':
      return message.granted ? GRANTED : 0;
    case 'vote':
      position(writer, message.last);
      return message.transfer ? TRANSFER : 0;
    case 'append':
      return encodeAppend(writer, message);
    case 'append-reply':
      return encodeAppendReply(writer, message);
    case 'heartbeat':
      number(writer, message.commit);
      echo(writer, message);
      return 0;
    case 'heartbeat-reply':
      echo(writer, message);
      return conditionOf(message);
    case 'timeout-now':
      number(writer, message.lastIndex);
      return 0;
    case 'read-request':
      number(writer, message.requestId);
      return 0;
    case 'read-reply':
      number(writer, message.requestId);
      if (message.index === null) return 0;
      number(writer, message.index);
      return INDEX;
    default:
      return unreachable(message);
  }
}

/**
 * Decodes a Raft message, or returns null if `kind` is unknown. The caller must check the reader:
 * if it has failed or has bytes left, the payload was malformed.
 */
export function decodeMessage(
  kind: number,
  flags: number,
  reader: ByteReader,
  ends: Ends,
): Message | null {
  const { from, to } = ends;
  const term = reader.varint();
  const envelope = { from, to, term };
  switch (kind) {
    case MESSAGE_KINDS['pre-vote']:
      onlyFlags(reader, flags, 0);
      return { kind: 'pre-vote', ...envelope, last: readPosition(reader) };
    case MESSAGE_KINDS['pre-vote-reply']:
      onlyFlags(reader, flags, GRANTED);
      return { kind: 'pre-vote-reply', ...envelope, granted: flags === GRANTED };
    case MESSAGE_KINDS.vote:
      onlyFlags(reader, flags, TRANSFER);
      return {
        kind: 'vote',
        ...envelope,
        last: readPosition(reader),
        transfer: flags === TRANSFER,
      };
    case MESSAGE_KINDS['vote-reply']:
      onlyFlags(reader, flags, GRANTED);
      return { kind: 'vote-reply', ...envelope, granted: flags === GRANTED };
    case MESSAGE_KINDS.append:
      onlyFlags(reader, flags, 0);
      return readAppend(reader, envelope);
    case MESSAGE_KINDS['append-reply']:
      onlyFlags(reader, flags, RECOVERING | HINT | UNFIT);
      return readAppendReply(reader, flags, envelope);
    case MESSAGE_KINDS.heartbeat:
      onlyFlags(reader, flags, 0);
      return { kind: 'heartbeat', ...envelope, commit: reader.varint(), ...readEcho(reader) };
    case MESSAGE_KINDS['heartbeat-reply']:
      onlyFlags(reader, flags, RECOVERING | UNFIT);
      return {
        kind: 'heartbeat-reply',
        ...envelope,
        ...readCondition(flags),
        ...readEcho(reader),
      };
    case MESSAGE_KINDS['timeout-now']:
      onlyFlags(reader, flags, 0);
      return { kind: 'timeout-now', ...envelope, lastIndex: reader.varint() };
    case MESSAGE_KINDS['read-request']:
      onlyFlags(reader, flags, 0);
      return { kind: 'read-request', from, to, term, requestId: reader.varint() };
    case MESSAGE_KINDS['read-reply']:
      onlyFlags(reader, flags, INDEX);
      return {
        kind: 'read-reply',
        from,
        to,
        term,
        requestId: reader.varint(),
        index: flags === INDEX ? reader.varint() : null,
      };
    default:
      return null;
  }
}

function encodeAppend(writer: ByteWriter, message: Append): number {
  position(writer, message.previous);
  number(writer, message.commit);
  echo(writer, message);
  writeEntries(writer, message);
  return 0;
}

/** Encodes log entries. Their indexes are omitted, because they count up from `previous.index`. */
export function writeEntries(
  writer: ByteWriter,
  { previous, entries }: Pick<Append, 'previous' | 'entries'>,
): void {
  number(writer, entries.length);
  let expected = previous.index;
  for (const { index, term, kind, data } of entries) {
    expected++;
    if (index !== expected) assert(false, () => `Expected entry ${expected}, found ${index}`);
    writer.u8(ENTRY_CODES[kind]);
    number(writer, term);
    writer.blob(data);
  }
}

type Envelope = Pick<Message, 'from' | 'to' | 'term'>;

// The frequent messages list their fields, because spreading them is much slower.
function readAppend(reader: ByteReader, { from, to, term }: Envelope): Append {
  const previous = readPosition(reader);
  const commit = reader.varint();
  const { readSequence, sentAtMs } = readEcho(reader);
  const entries = readEntries(reader, previous);
  return { kind: 'append', from, to, term, previous, commit, readSequence, sentAtMs, entries };
}

/** Decodes entries written by `writeEntries`. The caller must check `reader.failed`. */
export function readEntries(reader: ByteReader, previous: Position): Entry[] {
  const count = reader.varint();
  const entries: Entry[] = [];
  // The count is untrusted, so check it against the remaining bytes before using it.
  if (count * ENTRY_BYTES_MIN > reader.left) reader.fail();
  if (previous.index > Number.MAX_SAFE_INTEGER - count) reader.fail();
  for (let nth = 1; nth <= count && !reader.failed; nth++) {
    const kind = ENTRY_KINDS[reader.u8()];
    if (kind === undefined) {
      reader.fail();
      break;
    }
    const term = reader.varint();
    entries.push({ index: previous.index + nth, term, kind, data: reader.blob() });
  }
  return entries;
}

function encodeAppendReply(writer: ByteWriter, message: AppendReply): number {
  number(writer, message.index);
  echo(writer, message);
  if (message.hint === null) return conditionOf(message);
  position(writer, message.hint);
  return conditionOf(message) | HINT;
}

function readAppendReply(
  reader: ByteReader,
  flags: number,
  { from, to, term }: Envelope,
): AppendReply {
  const index = reader.varint();
  const { readSequence, sentAtMs } = readEcho(reader);
  const hint = (flags & HINT) === 0 ? null : readPosition(reader);
  const { recovering, fit } = readCondition(flags);
  return {
    kind: 'append-reply',
    from,
    to,
    term,
    index,
    readSequence,
    sentAtMs,
    hint,
    recovering,
    fit,
  };
}

/** The status flags that a follower includes in append and heartbeat replies. */
type Condition = Pick<HeartbeatReply, 'recovering' | 'fit'>;

function conditionOf({ recovering, fit }: Condition): number {
  return (recovering ? RECOVERING : 0) | (fit ? 0 : UNFIT);
}

function readCondition(flags: number): Condition {
  return { recovering: (flags & RECOVERING) !== 0, fit: (flags & UNFIT) === 0 };
}

/** The fields that a follower copies from the leader's message into its reply. */
interface Echo {
  readonly readSequence: number;
  readonly sentAtMs: number;
}

function echo(writer: ByteWriter, { readSequence, sentAtMs }: Echo): void {
  number(writer, readSequence);
  writer.f64(sentAtMs);
}

function readEcho(reader: ByteReader): Echo {
  const readSequence = reader.varint();
  const sentAtMs = reader.f64();
  if (!Number.isFinite(sentAtMs)) reader.fail();
  return { readSequence, sentAtMs };
}

function position(writer: ByteWriter, { index, term }: Position): void {
  number(writer, index);
  number(writer, term);
}

function readPosition(reader: ByteReader): Position {
  return { index: reader.varint(), term: reader.varint() };
}

/** Writes a varint, asserting that the value is valid, because `ByteWriter` does not check. */
function number(writer: ByteWriter, value: number): void {
  if (!Number.isSafeInteger(value) || value < 0) {
    assert(false, () => `${value} is not a non-negative safe integer`);
  }
  writer.varint(value);
}

function onlyFlags(reader: ByteReader, flags: number, known: number): void {
  if ((flags & ~known) !== 0) reader.fail();
}
