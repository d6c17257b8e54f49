/**
 * The promises of docs/reference/file-system.md, for each node by itself. A read would hide a node
 * that lacks content, because it fetches that from the others.
 *
 * The model has the blobs of every state that any node has reached. So it relies neither on the
 * noted deaths nor on the headers of the files.
 */

import type { GroupId } from '../../../src/base/pure/ids.ts';
import type { ClusterParts } from '../../../src/cluster/databases/cluster-parts.ts';
import { GatheredChunks } from '../../../src/database/blobs/chunks.ts';
import { type BlobId, type BlobRef, storedAt } from '../../../src/database/blobs/format.ts';
import { type BlobRow, blobRowsIn } from '../../../src/database/blobs/rows.ts';
import { blobUsesIn } from '../../../src/database/blobs/use.ts';
import type { Entry, Index } from '../../../src/replication/raft/entry.ts';
import type { BaseFile } from '../../../src/sqlite/pages/base-file.ts';
import type { Inode } from '../../common/inode.ts';
import { DATA, type Machine } from '../machine.ts';
import { hasHappened, type Seen } from '../states.ts';

/** The table of blobs in one state. */
interface Listing extends Seen {
  readonly rows: readonly BlobRow[];
}

/** A machine whose node runs. */
export interface LiveNode extends Pick<ClusterParts, 'node' | 'clock'> {
  readonly machine: Machine;
}

/** Its checks return a complaint, or null. */
export class BlobModel {
  /** The states of each group that has had blobs, oldest first. */
  readonly #groups = new Map<GroupId, Listing[]>();
  readonly #lengths = new Map<BlobId, number>();
  /** What each transaction has appended, oldest first. */
  readonly #appends: { state: Seen; ids: readonly BlobId[]; bytes: number }[] = [];
  /** The references for which a file was found durable and intact. */
  #checked = new WeakMap<Inode, Set<string>>();
  readonly #damaged = new Map<Machine, Set<BlobId>>();

  onState(group: GroupId, state: Seen, pages: BaseFile): void {
    const rows = [...blobRowsIn(pages)];
    const earlier = this.#groups.get(group) ?? [];
    if (rows.length + earlier.length === 0) return;
    const all = [...earlier, { ...state, rows }];
    all.sort((a, b) => a.index - b.index);
    this.#groups.set(group, all);
    const growthOf = ({ id, length }: BlobRef): number => length - (this.#lengths.get(id) ?? 0);
    const grown = rows.filter((row) => growthOf(row) > 0);
    const bytes = grown.reduce((sum, row) => sum + growthOf(row), 0);
    this.#appends.push({ state, ids: grown.map(({ id }) => id), bytes });
    for (const { id, length } of grown) this.#lengths.set(id, length);
  }

  /** Returns the blobs that the files use in a state of a group, or in its newest. */
  liveIn(group: GroupId, index: Index = Infinity): BlobRow[] {
    return this.#rowsIn(group, index).filter(({ live }) => live > 0);
  }

  /** Excuses a machine for a blob. */
  onDamage(machine: Machine, id: BlobId): void {
    this.#checked = new WeakMap();
    this.#damaged.set(machine, (this.#damaged.get(machine) ?? new Set<BlobId>()).add(id));
  }

  /** Ends the excuses for the blobs that `verify --full` has read as a whole. */
  onVerified(group: GroupId): void {
    const whole = this.liveIn(group).filter(({ id, length }) => length === this.#lengths.get(id));
    for (const damaged of this.#damaged.values()) for (const { id } of whole) damaged.delete(id);
  }

  /** A power loss must not take content that these entries name. */
  checkEntries(machine: Machine, entries: readonly Entry[]): string | null {
    const refs = entries.flatMap(blobUsesIn).flatMap((use) => use.refs);
    return this.lackOf(machine, refs, 'its log');
  }

  /** At any time, a node has what its logs and its states name. */
  checkPresent({ machine, node }: LiveNode): string | null {
    for (const group of this.#groups.keys()) {
      const replica = node.host.groups.replica(group) ?? null;
      if (replica === null || replica.isClosed) continue;
      const { core, applied } = replica;
      // After a restart, a node passes again through states that it has left behind.
      const lasting = new Set(this.liveIn(group, core.last).map(({ id }) => id));
      const state = node.isWitness ? [] : this.liveIn(group, Math.max(applied, core.first - 1));
      const needed = state.filter(({ id }) => lasting.has(id));
      const lack =
        this.checkEntries(machine, core.entries(core.first - 1, core.last)) ??
        this.lackOf(machine, needed, 'its state');
      if (lack !== null) return lack;
    }
    return null;
  }

  /** At rest, a node has the blobs of the present group, and of each moment in its history. */
  checkKept({ machine, node }: LiveNode, present: GroupId | null): string | null {
    if (node.isWitness) return null;
    const refs = [...this.#groups].flatMap(([group, listings]) => {
      if (group !== present && node.history.standingOf(group) === 'none') return [];
      const oldest = node.history.oldest(group)?.index ?? Infinity;
      const later = listings.map(({ index }) => index).filter((index) => index > oldest);
      return [oldest, ...later].flatMap((index) => this.liveIn(group, index));
    });
    return this.lackOf(machine, refs, 'a moment that it keeps');
  }

  /** Without history, a node has only the blobs of the files, and those of the newest writes. */
  checkFreed({ machine, node }: LiveNode, present: GroupId): string | null {
    const allowed = new Set(node.isWitness ? [] : this.liveIn(present).map(({ id }) => id));
    let room = node.blobs.trailingBytes;
    for (const { state, ids, bytes } of this.#appends.toReversed()) {
      if (room > 0) for (const id of ids) allowed.add(id);
      if (hasHappened(state)) room -= bytes;
    }
    const surplus = [...blobFilesOf(machine).keys()].filter((id) => !allowed.has(id));
    return surplus.length === 0 ? null : `${machine.id} still has ${surplus.join(', ')}`;
  }

  /** Without history, the table comes to list only blobs of which at least half is in use. */
  checkTidy(present: GroupId): string | null {
    const row = this.#rowsIn(present, Infinity).find(({ live, length }) => live * 2 < length);
    return row === undefined ? null : `the table still has ${JSON.stringify(row)}`;
  }

  /** Names a blob that is not durable on a machine, although the simulator has not damaged it. */
  lackOf(machine: Machine, refs: readonly BlobRef[], user: string): string | null {
    if (refs.length === 0) return null;
    const files = blobFilesOf(machine);
    const lacking = refs.find((ref) => {
      if (this.#damaged.get(machine)?.has(ref.id) === true) return false;
      const path = files.get(ref.id);
      return path === undefined || !this.#isIntact(machine.disk.findDurable(path), ref);
    });
    return lacking === undefined ? null : `${machine.id} lacks ${lacking.id}, which ${user} names`;
  }

  #isIntact(inode: Inode | undefined, ref: BlobRef): boolean {
    if (inode === undefined) return false;
    const checked = this.#checked.get(inode) ?? new Set();
    const key = `${ref.length} ${ref.sum}`;
    if (checked.has(key)) return true;
    const chunks = new GatheredChunks(ref, { from: 0, to: ref.length });
    chunks.take(inode.durableContents().subarray(storedAt(0)));
    if (chunks.missing === null) this.#checked.set(inode, checked.add(key));
    return chunks.missing === null;
  }

  #rowsIn(group: GroupId, index: Index): readonly BlobRow[] {
    const listings = this.#groups.get(group);
    return listings?.findLast((one) => one.index <= index && hasHappened(one))?.rows ?? [];
  }
}

/** Returns the path of each blob on a machine. */
export function blobFilesOf({ disk }: Machine): Map<BlobId, string> {
  const paths = disk.files().filter((path) => path.startsWith(`${DATA}/blobs/`));
  return new Map(paths.map((path) => [path.split('/').slice(-2).join(''), path]));
}
