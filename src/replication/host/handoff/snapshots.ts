/**
 * What a witness does with snapshots. It usually takes only the position of one, because a majority
 * has committed those entries without it. But the snapshot with which a loaded group begins is on
 * one node at first. If the other voters with data are away, the witness keeps it as its base.
 */

import type { NodeId } from '../../../base/pure/ids.ts';
import type { SnapshotStore } from '../../journal/snapshots.ts';
import type { Raft } from '../../raft/raft.ts';
import type { Replica } from '../../replica/replica.ts';
import type { EntryBlobs } from '../entry-blobs.ts';
import type { OutgoingSnapshot, Provided } from '../snapshots/snapshot-source.ts';
import type { SnapshotPiece } from '../snapshots/snapshot-wire.ts';
import type { Handoff } from './handoff.ts';
import { survivingValue } from './rules.ts';

/** A group begins in this term, which has no leader. */
const FOUNDING_TERM = 1;

/** Says what a leader sends to a witness behind its log. Snapshots reach the `receiving` nodes. */
export function snapshotForWitness(
  raft: Raft,
  receiving: readonly NodeId[],
): 'position' | 'content' | 'nothing yet' {
  const { id: self, first, commit, config, progress } = raft.status();
  const isFounding = commit < first && raft.term(commit) === FOUNDING_TERM;
  const areEnough = (others: readonly NodeId[]): boolean =>
    survivingValue(config, (id) => Number(id === self || others.includes(id))) === 1;
  const holders = progress.filter(({ match }) => match >= commit).map(({ id }) => id);
  if (!isFounding || areEnough(holders)) return 'position';
  return areEnough(receiving) ? 'nothing yet' : 'content';
}

/** The snapshots of one group on a witness. */
export class WitnessSnapshots {
  readonly #handoff: Handoff;
  readonly #replica: Replica;
  readonly #store: SnapshotStore;

  constructor(handoff: Handoff, replica: Replica, store: SnapshotStore) {
    this.#handoff = handoff;
    this.#replica = replica;
    this.#store = store;
  }

  /** Whether the witness stores this snapshot. @throws {QuorliteError} `disk` */
  takesContent(piece: SnapshotPiece): boolean {
    const { group } = this.#replica;
    if (!isBase(piece)) return false;
    if (this.#handoff.baseOf(group) !== null) return true;
    return this.#handoff.hasRoomFor(piece.size - this.#store.receivedBytes(group));
  }

  /** Calls `done` when the log may skip to the position of a snapshot that is not stored. */
  beforeSkip(piece: SnapshotPiece, done: () => void): void {
    const { group, core } = this.#replica;
    const end = { group, through: piece.mark.index };
    if (isBase(piece)) this.#handoff.noteGap(end, 'no room', done);
    else if (core.status().recovering) this.#handoff.noteGap(end, 'damage', done);
    else this.#handoff.release(end, done);
  }

  /** Stores the blobs of the base at `path`, or gives the base up if they cannot fit. */
  async fetchEntryBlobs(entryBlobs: EntryBlobs, path: string): Promise<Disposable> {
    const { group } = this.#replica;
    const missingBytes = await entryBlobs.missingBytesOf(group, path);
    const base = this.#handoff.baseOf(group);
    if (base !== null) {
      if (this.#handoff.hasRoomFor(missingBytes)) return entryBlobs.fetchForSnapshot(group, path);
      const end = { group, through: base.position.index };
      await new Promise<void>((resolve) => this.#handoff.noteGap(end, 'no room', resolve));
    }
    return { [Symbol.dispose]: () => {} };
  }

  /** Returns the base for one transfer. */
  provideBase(): Provided {
    const { group } = this.#replica;
    const base = this.#handoff.baseOf(group);
    if (base === null) return { error: 'this node is a witness, and stores no database' };
    const snapshot: OutgoingSnapshot = {
      mark: { ...base.position, config: base.config },
      hash: base.id,
      size: base.size,
      read: (into, position) => this.#store.readStored(base, into, position),
      release: (end) => {
        if (end === 'unusable') this.#handoff.checkBase(group, () => {});
      },
    };
    return { snapshot };
  }
}

/** A leader also sends content to a witness that is leaving, since its role no longer shows. */
function isBase({ size, mark }: SnapshotPiece): boolean {
  return size > 0 && mark.term === FOUNDING_TERM;
}
