/** Converts between Raft's messages and those of `proto/resqlite/raft.proto`. */

import { QuorliteError } from '../../base/pure/errors.ts';
import type { NodeId } from '../../base/pure/ids.ts';
import type { EntryKind } from '../../replication/raft/entry.ts';
import type {
  Append,
  AppendReply,
  Heartbeat,
  HeartbeatReply,
  PreVote,
  PreVoteReply,
  Vote,
  VoteReply,
} from '../../replication/raft/message.ts';

/** A message that travels as a gRPC request. */
export type Question = PreVote | Vote | Append | Heartbeat;

/** A message that travels as the response to a `Question`. */
export type Reply = PreVoteReply | VoteReply | AppendReply | HeartbeatReply;

/** A protobuf message. After decoding, its 64-bit integers are strings. */
export type Wire = Readonly<Record<string, unknown>>;

/** The method that carries each kind of `Question`. */
export const METHODS: Readonly<Record<Question['kind'], string>> = {
  'pre-vote': 'RequestVote',
  vote: 'RequestVote',
  append: 'AppendEntries',
  heartbeat: 'AppendEntries',
};

const ENTRY_KINDS: readonly EntryKind[] = ['normal', 'config', 'noop'];

/** Returns a `RequestVoteRequest` or an `AppendEntriesRequest`. */
export function requestOf(question: Question): Wire {
  const { term, from } = question;
  if (question.kind === 'heartbeat') {
    const { commit: leaderCommit, readSequence, sentAtMs } = question;
    return { term, leaderId: from, heartbeat: true, leaderCommit, readSequence, sentAtMs };
  }
  if (question.kind === 'append') {
    const { previous, entries, commit: leaderCommit, readSequence, sentAtMs } = question;
    const before = { prevLogIndex: previous.index, prevLogTerm: previous.term };
    return { term, leaderId: from, ...before, entries, leaderCommit, readSequence, sentAtMs };
  }
  const last = { lastLogIndex: question.last.index, lastLogTerm: question.last.term };
  const how = question.kind === 'vote' ? { transfer: question.transfer } : { preVote: true };
  return { term, candidateId: from, ...last, ...how };
}

/** Reads the output of `requestOf`. @throws {QuorliteError} `invalid-request` */
export function questionOf(request: Wire, to: NodeId): Question {
  const count = (name: string): number => countOf(request[name]);
  const term = count('term');
  if (!Array.isArray(request['entries'])) {
    const last = { index: count('lastLogIndex'), term: count('lastLogTerm') };
    const vote = { from: String(request['candidateId']), to, term, last };
    if (request['preVote'] === true) return { kind: 'pre-vote', ...vote };
    return { kind: 'vote', ...vote, transfer: request['transfer'] === true };
  }
  const [from, commit] = [String(request['leaderId']), count('leaderCommit')];
  const common = { from, to, term, commit, ...echoOf(request) };
  if (request['heartbeat'] === true) return { kind: 'heartbeat', ...common };
  const previous = { index: count('prevLogIndex'), term: count('prevLogTerm') };
  const entries = (request['entries'] as Wire[]).map((entry, at) => ({
    index: previous.index + 1 + at,
    term: countOf(entry['term']),
    kind: ENTRY_KINDS.find((kind) => kind === entry['kind']) ?? malformed(entry['kind']),
    data: new Uint8Array(entry['data'] as Uint8Array),
  }));
  return { kind: 'append', ...common, previous, entries };
}

/** Returns a `RequestVoteResponse` or an `AppendEntriesResponse`. */
export function responseOf(reply: Reply): Wire {
  if (reply.kind === 'append-reply') return { ...reply, success: reply.hint === null };
  if (reply.kind === 'heartbeat-reply') return { ...reply, success: true };
  return { term: reply.term, voteGranted: reply.granted };
}

/** Reads the response to `question`. @throws {QuorliteError} `invalid-request` */
export function replyOf(response: Wire, { kind, from: to, to: from }: Question): Reply {
  const common = { from, to, term: countOf(response['term']) };
  if (kind === 'vote' || kind === 'pre-vote')
    return { kind: `${kind}-reply`, ...common, granted: response['voteGranted'] === true };
  const flags = { recovering: response['recovering'] === true, fit: response['fit'] === true };
  const state = { ...common, ...flags, ...echoOf(response) };
  if (kind === 'heartbeat') return { kind: 'heartbeat-reply', ...state };
  const { index, term } = (response['hint'] ?? {}) as Wire;
  return {
    kind: 'append-reply',
    ...state,
    index: countOf(response['index']),
    hint: response['success'] === true ? null : { index: countOf(index), term: countOf(term) },
  };
}

function echoOf({ readSequence, sentAtMs }: Wire): Pick<Append, 'readSequence' | 'sentAtMs'> {
  const timeMs = Number.isFinite(sentAtMs) ? Number(sentAtMs) : malformed(sentAtMs);
  return { readSequence: countOf(readSequence), sentAtMs: timeMs };
}

function countOf(value: unknown): number {
  const count = Number(value);
  return Number.isSafeInteger(count) && count >= 0 ? count : malformed(value);
}

function malformed(value: unknown): never {
  throw new QuorliteError('invalid-request', `Malformed Raft message: it has ${String(value)}`);
}
