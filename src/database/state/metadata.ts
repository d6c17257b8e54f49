import { ByteReader, ByteWriter, NO_BYTES } from '../../base/pure/bytes.ts';
import type { CheckpointInfo, StateMark } from '../../sqlite/pages/state-record.ts';
import { encodeHeader, readHeader } from './header.ts';
import { KeptReplies } from './kept-replies.ts';
import { encodeRuns, hasRuns, NO_RUNS, readRuns } from './runs.ts';
import { FIRST_STATE, type State } from './sequence.ts';
import { closedBy, hasCloser, settingsByte, settingsFrom } from './settings.ts';

/*
 * The metadata of a checkpoint consists of these fields, in order:
 *
 * - The database's clock, in milliseconds (53-bit integer).
 * - One byte of settings flags, as in a log entry (entry.ts).
 * - Only if that byte is 4 or more: the replication group id of the new database (53-bit integer).
 * - The stored replies, which are used to answer retried requests (see kept-replies.ts).
 * - Only if the database has a header or runs: a varint length, then any header (see header.ts).
 * - Only if it has runs: those (see runs.ts).
 */

/** Encodes the digest and metadata to store with a checkpoint. */
export function factsOf(
  { digest, clockMs, settings, header, runs }: State,
  replies: KeptReplies,
): CheckpointInfo {
  const kept = replies.encode();
  const writer = new ByteWriter(kept.length + 24).u53(clockMs).u8(settingsByte(settings));
  if (hasCloser(settingsByte(settings))) writer.u53(closedBy(settings));
  writer.raw(kept);
  if (header !== null) writer.blob(encodeHeader(header));
  else if (hasRuns(runs)) writer.blob(NO_BYTES);
  if (hasRuns(runs)) writer.raw(encodeRuns(runs));
  return { digest: Buffer.from(digest, 'hex'), metadata: writer.view() };
}

/** Decodes the state stored with a checkpoint. Returns the initial state if `mark` is null. */
export function stateOf(mark: StateMark | null): {
  readonly start: State;
  readonly replies: KeptReplies;
} {
  if (mark === null) return { start: FIRST_STATE, replies: new KeptReplies() };
  const reader = new ByteReader(mark.metadata);
  const clockMs = reader.u53();
  const digest = Buffer.from(mark.digest).toString('hex');
  const byte = reader.u8();
  const settings = settingsFrom(byte, hasCloser(byte) ? reader.u53() : 0);
  const replies = KeptReplies.decode(reader);
  const stored = reader.left > 0 ? reader.blob() : NO_BYTES;
  const header = stored.length > 0 ? readHeader(new ByteReader(stored)) : null;
  const runs = reader.left > 0 ? readRuns(reader) : NO_RUNS;
  const { index } = mark;
  return { start: { index, digest, clockMs, settings, header, ends: true, runs }, replies };
}
