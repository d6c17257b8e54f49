/**
 * One tenure's account of disk space. A transaction that has begun is repeated until it succeeds,
 * so the core asks for room first. That room must be on this node and on a majority.
 *
 * What the nodes may discard counts as free. A transaction asks again with each page, and may yet
 * be refused, so this node deletes only for the bytes that are due, and asks no other to delete.
 */

import { FREE_BYTES } from '../../../base/disk/free-space.ts';
import type { GroupId, NodeId } from '../../../base/pure/ids.ts';
import type { CommitLimits } from '../../../base/pure/node-figures.ts';
import { problemsOf } from '../../../base/pure/problems/list.ts';
import { isOperational } from '../../../base/system/failures.ts';
import type { Scope } from '../../../base/system/scope.ts';
import type { Parts } from '../../../cluster/control/parts.ts';
import { LAST_FILE_SHARE } from '../../../database/machine/full-disk.ts';
import { SMALL_TRANSACTION_BYTES } from '../../../database/state/changed-pages.ts';
import { failureOf } from '../../../database/state/failure.ts';
import { isWitnessIn } from '../../../replication/raft/config.ts';
import { freePagesIn } from '../../../sqlite/pages/first-page.ts';
import type { PinnedPages } from '../../../sqlite/pages/versioned-pages.ts';
import { largestCommitsIn } from '../../core/commit-room.ts';
import {
  type Answers,
  type DatabaseToken,
  type MetadataChange,
  PAGE_BYTES,
  PIECE_BYTES,
  type Room,
  type RoomWish,
  type StagedPages,
} from '../../core/protocol.ts';
import type { Placement } from '../../tables/blob-writer.ts';
import { databaseBytesIn, recordsOf } from '../../tables/databases.ts';
import { type Booking, makeRoom, type NodeSpace, type SpaceSurvey } from './node-space.ts';
import { type AdmissionFacts, refusalOf } from './refusal.ts';
import {
  dueBytesOf,
  fits,
  fitsAtOnce,
  fullestNeeded,
  type MetadataSpace,
  placementOf,
  roomOf,
  witnessBytesOf,
} from './room.ts';

/** The dependencies of a `SpaceAccount`. */
export interface SpaceAccountOptions {
  readonly volume: string;
  readonly metadata: GroupId;
  readonly scope: Scope;
  readonly survey: SpaceSurvey;
  readonly backlogBytes: () => number;
}

/** How much a volume's files can grow, and the node whose disk decides that. */
export interface RoomReport {
  readonly bytes: number;
  readonly node: NodeId;
  /** Release 0.8 reports none. */
  readonly largestCommits?: CommitLimits;
}

/**
 * `discarded` also counts the space that is being freed, or would be. `soon` further trusts the
 * last answers of the other nodes, although more has been sent since.
 */
type Horizon = 'now' | 'discarded' | 'soon';

/** Another node is asked after this long for each GiB that it has free, within these bounds. */
const ASK_MS = { min: 250, max: 2000 };

/** How long a call waits for space that is being freed. All other calls wait behind it. */
const FREEING_MS = 10_000;
const LOOK_MS = 100;

/** After a wait in vain, calls are refused at once for this long, or until the next deletion. */
const IMPATIENT_MS = 60_000;

/** Its methods throw a `QuorliteError` if this node's disk fails. */
export class SpaceAccount {
  readonly #parts: Parts;
  readonly #options: SpaceAccountOptions;
  /** The answer of each other voter, with `#sentBytes` at the time of the question. */
  readonly #others = new Map<NodeId, NodeSpace & { readonly sentBytes: number }>();
  readonly #watched = new Set<NodeId>();
  readonly #bookings = new Map<DatabaseToken, Booking>();
  #sentBytes = 0;
  /** The latest deletions, of which the collectors may not know yet. */
  #deleted = { bytes: 0, until: 0 };
  #patientAt = 0;
  #metadata: MetadataSpace = { usedBytes: 0, freeBytes: 0 };

  constructor(parts: Parts, options: SpaceAccountOptions) {
    this.#parts = parts;
    this.#options = options;
    options.survey.bookings.add(this.#bookings);
    options.scope.onStop(() => options.survey.bookings.delete(this.#bookings));
    this.#watchVoters();
    options.scope.every(ASK_MS.max, () => this.#watchVoters());
  }

  /** The room that needs no deletion. */
  get room(): Room {
    return roomOf(this.#facts('now'));
  }

  /** Where the next transaction puts its bytes. */
  get placement(): Placement {
    return placementOf(this.#facts('now'));
  }

  /** Whether the disks should get the metadata's free pages, which SQLite files cannot use. */
  get wantsShrinking(): boolean {
    return this.#facts('soon').sharedBytes < FREE_BYTES.history;
  }

  get report(): RoomReport {
    const facts = this.#facts('soon');
    const room = roomOf(facts);
    return { bytes: room.files, node: facts.node, largestCommits: largestCommitsIn(room, facts) };
  }

  /** A database that sleeps, or is being repaired, counts as it was last seen. */
  get metadata(): MetadataSpace {
    const machine = this.#parts.node.machines.get(this.#options.metadata);
    if (machine === undefined || machine.bytes === 0) return this.#metadata;
    const first = Buffer.allocUnsafe(PAGE_BYTES);
    let pages: PinnedPages | undefined;
    try {
      pages = machine.pinPages();
      pages.read(1, first, 0);
      const freeBytes = freePagesIn(first) * PAGE_BYTES;
      this.#metadata = { usedBytes: pages.pageCount * PAGE_BYTES - freeBytes, freeBytes };
    } catch (error) {
      this.#options.scope.expect(failureOf(error), isOperational);
    } finally {
      pages?.release();
    }
    return this.#metadata;
  }

  get space(): Answers['space'] {
    const databaseBytes = databaseBytesIn(this.#parts, this.#options.volume);
    return { databaseBytes, freeBytes: this.report.bytes, quotaBytes: this.#quotaBytes };
  }

  onSent(bytes: number): void {
    this.#sentBytes += bytes;
    this.#deleted.bytes = Math.max(0, this.#deleted.bytes - bytes);
  }

  onStaged({ token, numbers, bookedBytes, isFirst }: StagedPages): void {
    this.onSent(numbers.length * PAGE_BYTES);
    const earlier = isFirst ? undefined : this.#bookings.get(token);
    const owedBytes = earlier?.owedBytes ?? this.#owedFromNowOn(token);
    if (bookedBytes === 0) this.#bookings.delete(token);
    else this.#bookings.set(token, { bytes: bookedBytes, owedBytes });
  }

  onChanges(changes: readonly MetadataChange[]): void {
    for (const change of changes) {
      if (change.kind === 'cut') this.#onDeleted(change.oldSize - change.size);
      if (change.kind === 'release') this.#onDeleted(Infinity);
    }
  }

  /** Answers the core. It needs no other node, and waits only for space that is being freed. */
  async grant(wish: RoomWish): Promise<Answers['room']> {
    // A few live entries can keep many files of the journal. Those go while a large WAL is written.
    if ((wish.commit?.commitBytes ?? 0) > SMALL_TRANSACTION_BYTES)
      this.#parts.node.opened.storage.journal.shrink();
    const facts = await this.#admit(wish);
    if (!fits(wish, facts))
      problemsOf(this.#parts.logger).raise(refusalOf(this.#options.volume, wish, facts));
    return { ...roomOf(facts), surplusBytes: facts.surplusBytes, quotaBytes: this.#quotaBytes };
  }

  /** Whether the disks take `bytes` more in new files. Free pages do not count. */
  async hasRoom(bytes: number): Promise<boolean> {
    const wish = { use: 'sqliteFiles', bytes, commit: null } as const;
    return fits(wish, await this.#admit(wish));
  }

  /** Returns the facts that decide on a wish, after waiting for the space that is being freed. */
  async #admit(wish: RoomWish): Promise<AdmissionFacts> {
    const { clock } = this.#parts;
    const { scope } = this.#options;
    let facts = this.#factsFor(wish);
    if (fits(wish, facts)) return facts;
    const deadline = clock.now() + FREEING_MS;
    while (!fits(wish, facts) && clock.now() >= this.#patientAt) {
      if (!fits(wish, this.#facts('soon', this.#deletedBytes))) break;
      // History must not go for a write that is refused all the same.
      makeRoom(this.#parts, fits(wish, this.#facts('soon')) ? dueBytesOf(wish) : 0);
      await scope.sleep(LOOK_MS);
      scope.signal.throwIfAborted();
      facts = this.#factsFor(wish);
      if (clock.now() < deadline) continue;
      this.#patientAt = clock.now() + IMPATIENT_MS;
      this.#deleted.bytes = 0;
    }
    return facts;
  }

  /** What the nodes may discard counts as free, if the bytes that are due fit without it. */
  #factsFor(wish: RoomWish): AdmissionFacts {
    const now = this.#facts('now');
    if (fits(wish, now)) return now;
    const unbooked = { ...now, backlogBytes: this.#options.backlogBytes() };
    if (!fitsAtOnce(wish, unbooked)) return now;
    const facts = { ...this.#facts('discarded'), ownBytes: now.ownBytes };
    // The mount writes faster than the history's sweep comes.
    if (fits(wish, facts)) makeRoom(this.#parts, dueBytesOf(wish));
    return facts;
  }

  /** Returns a measure of what the next checkpoint of a database needs more than now. */
  #owedFromNowOn(token: DatabaseToken): () => number {
    const { agent, node } = this.#parts;
    const record = recordsOf(agent.catalog, this.#options.volume).get(token);
    const owedBytes = (): number => (record && node.machines.get(record.id)?.checkpointBytes) ?? 0;
    const beforeBytes = owedBytes();
    return () => Math.max(0, owedBytes() - beforeBytes);
  }

  get #quotaBytes(): number | null {
    const { metadata, volume } = this.#options;
    const maxBytes = this.#parts.agent.catalog.databases.get(metadata)?.settings.volumeMaxBytes;
    return maxBytes === undefined ? null : maxBytes - databaseBytesIn(this.#parts, volume);
  }

  /** What the staged commits of all volumes have yet to take. */
  get #bookedBytes(): number {
    const own = this.#options.survey.bookedBytes;
    return this.#others.values().reduce((sum, { bookedBytes = 0 }) => sum + bookedBytes, own);
  }

  get #deletedBytes(): number {
    return this.#parts.clock.now() < this.#deleted.until ? this.#deleted.bytes : 0;
  }

  #onDeleted(bytes: number): void {
    this.#deleted = {
      bytes: this.#deletedBytes + bytes,
      until: this.#parts.clock.now() + FREEING_MS,
    };
    if (this.#deleted.bytes >= PIECE_BYTES) this.#patientAt = 0;
  }

  #facts(horizon: Horizon, addedBytes = 0): AdmissionFacts {
    const { id, host } = this.#parts.node;
    const { voters } = host.config;
    const bytesOf = ({ freeBytes, reclaimableBytes }: NodeSpace): number =>
      horizon === 'now' ? freeBytes : freeBytes + reclaimableBytes + addedBytes;
    const { survey } = this.#options;
    const ownBytes = horizon === 'now' ? survey.freeBytes : bytesOf(survey.own);
    const own = { node: id, bytes: ownBytes };
    const answering = voters.flatMap((node) => {
      const space = this.#others.get(node);
      if (space === undefined) return node === id ? own : [];
      const unseenBytes = horizon === 'soon' ? 0 : this.#sentBytes - space.sentBytes;
      const bytes = bytesOf(space) - unseenBytes;
      return { node, bytes: isWitnessIn(host.config, node) ? witnessBytesOf(bytes) : bytes };
    });
    const needed = fullestNeeded(answering, voters.length) ?? own;
    const { node, bytes } = needed.bytes < own.bytes ? needed : own;
    const backlogBytes = this.#options.backlogBytes() + this.#bookedBytes;
    const { journal } = this.#parts.node.opened.storage;
    const { spareBytes, usedShare } = journal.status();
    const lastFileBytes = Math.floor((LAST_FILE_SHARE.ofMounts - usedShare) * journal.segmentBytes);
    return {
      node,
      activeNode: id,
      ownBytes,
      sharedBytes: bytes,
      surplusBytes: bytes < ownBytes ? ownBytes - bytes : 0,
      backlogBytes,
      spareBytes: Math.max(spareBytes, lastFileBytes),
      metadata: this.metadata,
    };
  }

  #watchVoters(): void {
    const { id, host } = this.#parts.node;
    for (const voter of host.config.voters)
      if (voter !== id && !this.#watched.has(voter)) this.#options.scope.spawn(this.#watch(voter));
  }

  async #watch(voter: NodeId): Promise<void> {
    const { scope, survey } = this.#options;
    this.#watched.add(voter);
    while (!scope.isStopped && this.#parts.node.host.config.voters.includes(voter)) {
      const sentBytes = this.#sentBytes;
      const space = await survey.ask(voter);
      if (space === null) this.#others.delete(voter);
      else this.#others.set(voter, { ...space, sentBytes });
      const gibibytes = space === null ? 0 : space.freeBytes / 2 ** 30;
      await scope.sleep(Math.min(ASK_MS.max, ASK_MS.min * Math.max(1, gibibytes)));
    }
    this.#others.delete(voter);
    this.#watched.delete(voter);
  }
}
