/** The questions and answers of `TOPIC.copies`. */

import { ByteReader, ByteWriter, decodeText, encodeText } from '../../base/pure/bytes.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import type { AbsentMember } from '../../base/pure/redundancy.ts';
import type { Index } from '../../replication/raft/entry.ts';
import { type CopyFacts, type ListedGroup, sharedVoters, type VoterSets } from './facts.ts';

const VERSION = 1;

const FLAGS = { exists: 1, hasState: 2, isRecovering: 4, hasGivenUp: 8, isLeading: 16 };

/** How much an asker knows of a node. Revisions of different series cannot be compared. */
export interface FactsCursor {
  readonly series: string;
  readonly revision: number;
}

/** A question for a `FactsPage`, or for the `GroupListing` of a node whose catalog is newer. */
export type CopiesQuestion =
  | { readonly kind: 'facts'; readonly cursor: FactsCursor | null; readonly continues: boolean }
  | { readonly kind: 'listing' };

/** What a node says of itself. */
export interface NodeFacts {
  readonly catalogIndex: Index;
  readonly isStarting: boolean;
  readonly isSick: boolean;
  /** The members that it counts as no copies, if any. Release 0.7 neither sends nor reads it. */
  readonly absent?: readonly AbsentMember[];
}

/** Changes of a node's facts. More follow unless `cursor` has reached the revision `newest`. */
export interface FactsPage {
  readonly cursor: FactsCursor;
  readonly newest: number;
  readonly node: NodeFacts;
  /** Null stands for a group that the node no longer has. */
  readonly copies: readonly (readonly [GroupId, CopyFacts | null])[];
}

/** The groups that have a name in the catalog as of `index`. */
export interface GroupListing {
  readonly index: Index;
  readonly groups: readonly ListedGroup[];
}

type PageHead = Omit<FactsPage, 'copies'> & { readonly voters: readonly VoterSets[] };

/** Encodes a page. Each list of voters is written once. */
export function encodePage({ copies, ...rest }: FactsPage): Uint8Array {
  const voters = [...new Set(copies.flatMap(([, copy]) => (copy === null ? [] : [copy.voters])))];
  const writer = new ByteWriter(1024).u8(VERSION);
  writer.text(JSON.stringify({ ...rest, voters } satisfies PageHead)).varint(copies.length);
  for (const [group, copy] of copies) {
    writer.varint(group).u8(flagsOf(copy));
    if (copy === null) continue;
    writer.varint(copy.after).varint(copy.end.index).varint(copy.end.term);
    writer.varint(copy.commit).varint(copy.commitTerm);
    writer.varint(copy.keptBytes).varint(copy.damage).varint(voters.indexOf(copy.voters));
  }
  return writer.view();
}

/** @throws {QuorliteError} `unavailable` if the bytes are no page of a known version */
export function decodePage(bytes: Uint8Array): FactsPage {
  const reader = new ByteReader(bytes);
  if (reader.u8() !== VERSION) throw malformed();
  const { voters, ...rest } = parse(reader.text()) as PageHead;
  const sets = voters.map(sharedVoters);
  const copies: [GroupId, CopyFacts | null][] = [];
  for (let left = reader.varint(); left > 0 && !reader.failed; left--)
    copies.push([reader.varint(), readCopy(reader, sets)]);
  if (reader.failed) throw malformed();
  return { ...rest, copies };
}

/** Encodes a listing. Each list of nodes is written once. */
export function encodeListing({ index, groups }: GroupListing): Uint8Array {
  const alike = [...Map.groupBy(groups, ({ nodes }) => nodes)].map(([nodes, same]) => ({
    nodes,
    groups: same.map(({ nodes: _nodes, ...rest }) => rest),
  }));
  return encodeText(JSON.stringify({ index, alike }));
}

/** @throws {QuorliteError} `unavailable` if the bytes are no JSON */
export function decodeListing(bytes: Uint8Array): GroupListing {
  type Alike = Pick<ListedGroup, 'nodes'> & { groups: Omit<ListedGroup, 'nodes'>[] };
  const { index, alike } = parse(decodeText(bytes)) as { index: Index; alike: Alike[] };
  const groups = alike.flatMap((same) => same.groups.map((one) => ({ ...one, nodes: same.nodes })));
  return { index, groups };
}

function flagsOf(copy: CopyFacts | null): number {
  if (copy === null) return 0;
  let flags = FLAGS.exists;
  for (const name of ['hasState', 'isRecovering', 'hasGivenUp', 'isLeading'] as const)
    if (copy[name]) flags |= FLAGS[name];
  return flags;
}

function readCopy(reader: ByteReader, sets: readonly VoterSets[]): CopyFacts | null {
  const flags = reader.u8();
  if (flags === 0) return null;
  return {
    hasState: (flags & FLAGS.hasState) !== 0,
    isRecovering: (flags & FLAGS.isRecovering) !== 0,
    hasGivenUp: (flags & FLAGS.hasGivenUp) !== 0,
    isLeading: (flags & FLAGS.isLeading) !== 0,
    after: reader.varint(),
    end: { index: reader.varint(), term: reader.varint() },
    commit: reader.varint(),
    commitTerm: reader.varint(),
    keptBytes: reader.varint(),
    damage: reader.varint(),
    voters: readVoters(reader, sets),
  };
}

function readVoters(reader: ByteReader, sets: readonly VoterSets[]): VoterSets {
  const voters = sets[reader.varint()];
  if (voters === undefined) throw malformed();
  return voters;
}

function parse(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    throw malformed();
  }
}

function malformed(): QuorliteError {
  return new QuorliteError('unavailable', "Malformed answer about a node's copies");
}
