/** The blobs that a witness keeps for a voter with data: those that its handoff names. */

import { finished } from '../../base/disk/task.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import type { HandoffFile } from '../../replication/host/handoff/file.ts';
import type { Handoff } from '../../replication/host/handoff/handoff.ts';
import type { OpenedNode } from '../../replication/host/open-node.ts';
import type { Snapshot } from '../../replication/journal/snapshot-file.ts';
import { openCopy } from '../../sqlite/pages/copy.ts';
import type { Pace } from '../history/pace.ts';
import { failureOf, moved } from '../state/failure.ts';
import { BlobSet } from './blob-set.ts';
import type { BlobRef } from './format.ts';
import { liveBlobsIn } from './rows.ts';
import { blobUsesIn } from './use.ts';

/** A file of entries, or a base. Neither ever changes. */
export type HandoffPart = HandoffFile | Snapshot;

/** A node that is a witness. */
export type Witness = Pick<OpenedNode, 'disk' | 'clock'> & { readonly handoff: Handoff };

/** Each part is read once, although a collection follows every second of writing. */
const named = new WeakMap<HandoffPart, BlobSet>();

/** Returns the parts of a group, newest first, because a longer file may soon replace that one. */
export function handoffPartsOf(handoff: Handoff, group: GroupId): HandoffPart[] {
  const base = handoff.baseOf(group);
  return [...handoff.filesOf(group).toReversed(), ...(base === null ? [] : [base])];
}

/** Yields the blobs that a part of a folder names. @throws {QuorliteError} `moved` if it is gone */
export async function* blobsNamedBy(witness: Witness, part: HandoffPart): AsyncGenerator<BlobRef> {
  const { handoff, disk, clock } = witness;
  if (!('path' in part)) {
    const run = handoff.read(part);
    if (run === null) throw moved();
    const refs = run.entries.flatMap(blobUsesIn).flatMap((use) => use.refs);
    yield* new Map(refs.map((ref) => [ref.id, ref])).values();
    return;
  }
  try {
    const { pages, file } = await finished(openCopy({ disk, clock, path: part.path }));
    using _file = { [Symbol.dispose]: () => file.close() };
    yield* liveBlobsIn(pages);
  } catch (error) {
    throw handoff.baseOf(part.group) === part ? failureOf(error) : moved();
  }
}

/**
 * Returns the blobs that the handoff of a folder names. Call it in the turn in which the log is
 * read, so that no entry falls between them. @throws {QuorliteError} if it must be repeated
 */
export async function blobsInHandoff(
  witness: Witness,
  group: GroupId,
  pace: Pace,
): Promise<BlobSet> {
  const all = new BlobSet();
  for (const part of handoffPartsOf(witness.handoff, group)) {
    let ids = named.get(part);
    if (ids === undefined) {
      ids = new BlobSet();
      for await (const { id } of blobsNamedBy(witness, part)) {
        ids.add(id);
        if (pace.isDue) await pace.pause();
      }
      named.set(part, ids);
    }
    all.addAll(ids);
    if (pace.isDue) await pace.pause();
  }
  return all;
}
