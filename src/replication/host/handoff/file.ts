/** The format of the files in which a witness keeps entries. */

import { checksum } from '../../../base/disk/crc.ts';
import { ByteReader, ByteWriter } from '../../../base/pure/bytes.ts';
import type { GroupId } from '../../../base/pure/ids.ts';
import { readEntries, writeEntries } from '../../peer/message-codec.ts';
import type { EntryRun } from '../../raft/compacted-entries.ts';
import type { Entry, Index } from '../../raft/entry.ts';
import { entryBytes } from '../../raft/log.ts';

/** A file with the committed entries (after, through] of a group. Its name has these fields. */
export interface HandoffFile {
  readonly group: GroupId;
  readonly after: Index;
  readonly through: Index;
  /** The size of the entries and of their blobs. */
  readonly bytes: number;
}

export type { EntryRun };

const VERSION = 1;
const CHECKSUM_BYTES = 4;

/** Returns the name of a file. */
export function handoffNameOf({ group, after, through, bytes }: HandoffFile): string {
  return `${group}-${after}-${through}-${bytes}.log`;
}

/** Returns null if the name is not that of a file with entries. */
export function parseHandoffName(name: string): HandoffFile | null {
  const match = /^(\d+)-(\d+)-(\d+)-(\d+)\.log$/.exec(name);
  if (match === null) return null;
  return {
    group: Number(match[1]),
    after: Number(match[2]),
    through: Number(match[3]),
    bytes: Number(match[4]),
  };
}

/** Returns the content of a file. */
export function encodeHandoff(group: GroupId, run: EntryRun): Uint8Array {
  const capacity = run.entries.reduce((sum, entry) => sum + entryBytes(entry), 64);
  const writer = new ByteWriter(capacity).u8(VERSION).varint(group);
  writer.varint(run.previous.index).varint(run.previous.term);
  writeEntries(writer, run);
  return writer.u32(checksum(writer.view())).view();
}

/** Returns null if the content is damaged, or is not what the name of the file says. */
export function decodeHandoff(file: HandoffFile, content: Uint8Array): EntryRun | null {
  if (content.length <= CHECKSUM_BYTES) return null;
  const body = content.subarray(0, -CHECKSUM_BYTES);
  if (new ByteReader(content, body.length).u32() !== checksum(body)) return null;
  const reader = new ByteReader(body);
  if (reader.u8() !== VERSION || reader.varint() !== file.group) return null;
  const previous = { index: reader.varint(), term: reader.varint() };
  const entries = readEntries(reader, previous);
  const isNamed = previous.index === file.after && entries.at(-1)?.index === file.through;
  return isNamed && !reader.failed ? { previous, entries } : null;
}

/** Divides a run. Each part ends with the entry with which its shares add up to 1. */
export function* splitRun(run: EntryRun, shareOf: (entry: Entry) => number): Generator<EntryRun> {
  let { previous } = run;
  let entries: Entry[] = [];
  let shares = 0;
  for (const entry of run.entries) {
    entries.push(entry);
    shares += shareOf(entry);
    if (shares < 1) continue;
    yield { previous, entries };
    previous = { index: entry.index, term: entry.term };
    entries = [];
    shares = 0;
  }
  if (entries.length > 0) yield { previous, entries };
}
