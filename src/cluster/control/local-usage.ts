/** Measures what placement needs to know of this node. */

import { accountOf } from '../../base/disk/account.ts';
import { fileBytes } from '../../base/disk/free-space.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import { hexadecimal } from '../../base/pure/prng.ts';
import { grownBytes } from '../../database/state/grown-bytes.ts';
import type { Index } from '../../replication/raft/entry.ts';
import { movingIn } from '../catalog/placement/cohorts.ts';
import type { Arrival } from '../catalog/placement/move-progress.ts';
import { roundedSize, SMALL_BYTES } from '../catalog/placement/placement.ts';
import type { Parts } from './parts.ts';

/** One report visits the databases in memory, and this many of the others in turn. */
const VISITED_MAX = 1000;

/** Up to which change the asking node knows the sizes that one process has measured. */
export interface SizesCursor {
  readonly process: string;
  readonly change: number;
}

/** A node's answer. */
export interface UsageReport {
  readonly freeBytes: number;
  readonly cursor: SizesCursor;
  /** The sizes that have changed since the cursor of the question. */
  readonly sizes: readonly (readonly [GroupId, number])[];
  readonly arrivals: readonly (readonly [GroupId, Arrival])[];
}

interface SizeAt {
  readonly index: Index;
  readonly bytes: number;
}

interface Measured {
  /** The size of `main.db` when the group slept at this log index. */
  readonly file: SizeAt | null;
  /** The size with the entries that a crash has left in the log. Null once they are applied. */
  readonly logged: SizeAt | null;
  readonly size: number;
  readonly change: number;
}

/** The free space of this node, the sizes of its copies, and the progress of arriving ones. */
export class LocalUsage {
  readonly #parts: Parts;
  readonly #measured = new Map<GroupId, Measured>();
  #process: string | null = null;
  #change = 0;
  #unvisited: GroupId[] = [];

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  /** @throws {QuorliteError} `disk` */
  report(known: SizesCursor | null): UsageReport {
    const { node, agent, random } = this.#parts;
    const { disk, storage, space } = node.opened;
    this.#process ??= hexadecimal(random, 16);
    if (this.#unvisited.length === 0)
      this.#unvisited = [...new Set([...node.held.keys(), ...this.#measured.keys()])];
    for (const id of new Set([...node.machines.keys(), ...this.#unvisited.splice(-VISITED_MAX)]))
      this.#measure(id);
    const since = known?.process === this.#process ? known.change : 0;
    const candidates = since === this.#change ? [] : [...this.#measured];
    const arriving = movingIn(agent.catalog).filter(
      ({ placement }) => placement?.goal?.includes(node.incarnation) === true,
    );
    return {
      freeBytes: space.low ? 0 : accountOf(disk).freeBytes(storage.directory.path),
      cursor: { process: this.#process, change: this.#change },
      sizes: candidates.filter(([, one]) => one.change > since).map(([id, { size }]) => [id, size]),
      arrivals: arriving.map(({ id }) => [id, this.#arrivalOf(id)]),
    };
  }

  #measure(id: GroupId): void {
    const { node, agent } = this.#parts;
    const { groups } = node.host;
    const record = agent.catalog.databases.get(id);
    if (record === undefined || record.placement?.nodes.includes(node.incarnation) === false) {
      this.#measured.delete(id);
      return;
    }
    const before = this.#measured.get(id) ?? { file: null, size: SMALL_BYTES, change: 0 };
    const index = groups.closedLastIndex(id);
    const isAsleep = groups.replica(id) === null;
    const bytes =
      isAsleep && before.file?.index === index ? before.file.bytes : databaseBytesOf(node, id);
    const logged = this.#loggedSize(id);
    const size = roundedSize(Math.max(bytes, logged?.bytes ?? 0) + node.history.bytesOf(id));
    const change = size === before.size ? before.change : ++this.#change;
    this.#measured.set(id, { file: isAsleep ? { index, bytes } : null, logged, size, change });
  }

  /** Reads a group's log only at the first visit. Later entries count on the leader. */
  #loggedSize(id: GroupId): SizeAt | null {
    const known = this.#measured.get(id)?.logged;
    if (known === null) return null;
    const entries = this.#parts.node.host.groups.unapplied(id);
    if (known !== undefined)
      return entries.some(({ index }) => index <= known.index) ? known : null;
    const last = entries.at(-1);
    return last === undefined ? null : { index: last.index, bytes: grownBytes(entries) };
  }

  #arrivalOf(id: GroupId): Arrival {
    const { node } = this.#parts;
    const { disk, storage } = node.opened;
    const { snapshotsPath } = storage.directory;
    const snapshotBytes = disk
      .list(snapshotsPath)
      .filter((name) => name.startsWith(`${id}-`))
      .reduce((sum, name) => sum + fileBytes(disk, `${snapshotsPath}/${name}`), 0);
    const replica = node.host.groups.replica(id);
    const votes = replica?.core.config.voters.includes(node.id) === true;
    // A voter's log grows with the clients' writes, which brings the move no closer to its end.
    const caughtUp = votes || replica === null ? 0 : replica.applied;
    const bytes = snapshotBytes + databaseBytesOf(node, id) + node.history.bytesOf(id);
    return { bytes, votes, marks: [snapshotBytes, caughtUp] };
  }
}

/** Returns the size of this node's copy of a database, and does not wake it. */
export function databaseBytesOf({ machines, opened }: Parts['node'], id: GroupId): number {
  const { disk, storage } = opened;
  return (
    machines.get(id)?.bytes ?? fileBytes(disk, `${storage.directory.databaseLocation(id)}/main.db`)
  );
}
