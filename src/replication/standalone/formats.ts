/** The binary formats of the log entries and state files of `quorlite/raft`. */

import { checksum } from '../../base/disk/crc.ts';
import { ByteReader, ByteWriter } from '../../base/pure/bytes.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { Index } from '../raft/entry.ts';
import { KeptResults } from './kept-results.ts';

/**
 * The first bytes of each log entry and state file: the letters `QRL` and a version byte. The log
 * entries of a quorlite SQL database never start this way, so the two formats cannot be confused.
 */
const TAG = 0x01_4c_52_51;

/** A command that the application has proposed, with its idempotency key. */
export interface Request {
  /** The idempotency key, or '' for none. */
  readonly key: string;
  readonly command: Uint8Array;
}

/** A command as stored in the log, with the timestamp and random seed that the leader added. */
export interface Stamped extends Request {
  readonly timeMs: number;
  readonly seed: Uint8Array;
}

/** The content of a state file, which saves the application's state as of log index `applied`. */
export interface State {
  readonly applied: Index;
  readonly kept: KeptResults;
  readonly snapshot: Uint8Array;
}

/** Encodes a batch of commands as one log entry. */
export function encodeEntry(commands: readonly Stamped[]): Uint8Array {
  const writer = new ByteWriter().u32(TAG);
  for (const { timeMs, seed, key, command } of commands) {
    writer.varint(timeMs).blob(seed).text(key).blob(command);
  }
  return writer.copy();
}

/**
 * Decodes the commands in a log entry.
 * @throws {QuorliteError} `wrong-version` or `corrupt`
 */
export function decodeEntry(data: Uint8Array): Stamped[] {
  const reader = afterTag(data, 'a log entry');
  const commands: Stamped[] = [];
  while (reader.left > 0) {
    const stamp = { timeMs: reader.varint(), seed: reader.blob() };
    commands.push({ ...stamp, key: reader.text(), command: reader.blob() });
    if (reader.failed)
      throw new QuorliteError('corrupt', 'Cannot read a log entry: it is malformed');
  }
  return commands;
}

/** Encodes a state file. The leader sends snapshots in the same format. */
export function encodeState({ applied, kept, snapshot }: State): Uint8Array {
  const writer = new ByteWriter().u32(TAG).u32(0).varint(applied);
  kept.write(writer);
  writer.raw(snapshot).patchU32(4, checksum(writer.view(8)));
  return writer.view();
}

/**
 * Decodes a state file. `path` is used only in error messages.
 * @throws {QuorliteError} `wrong-version` or `corrupt`
 */
export function decodeState(bytes: Uint8Array, path: string): State {
  const reader = afterTag(bytes, path);
  if (reader.u32() !== checksum(bytes.subarray(8)) || reader.failed) {
    const remedy = 'If other nodes have an intact copy, delete the file and restart the node';
    throw new QuorliteError('corrupt', `Cannot read ${path}: its checksum is wrong. ${remedy}`);
  }
  const applied = reader.varint();
  return { applied, kept: KeptResults.read(reader), snapshot: reader.raw(reader.left) };
}

function afterTag(bytes: Uint8Array, what: string): ByteReader {
  const reader = new ByteReader(bytes);
  if (reader.u32() === TAG) return reader;
  const reason = 'it was written by another program or by a newer version of quorlite';
  throw new QuorliteError('wrong-version', `Cannot read ${what}: ${reason}`);
}
