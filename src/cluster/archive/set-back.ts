/**
 * Makes a cluster refuse writes if its disks were set back under its archive, because those writes
 * would begin a second past.
 *
 * - After a start of the whole cluster, the writer compares the archive before it uploads anything.
 *   Writes wait for that, but not for long, so an unreachable archive stops nobody.
 * - If the cluster needs a new branch, writes also wait for that. Until the branch has begun, a
 *   restore would give the past that the cluster has left.
 * - The result is the note `ahead`, which every node obeys. The note names the cluster and the
 *   archive, so it ends with `quorlite recover`, and with another URL.
 * - If the cluster has a second past already, the note ends as soon as that has its own branch.
 * - A cluster that has been compared, and has run ever since, was not set back. If its branch gets
 *   ahead, a clone writes there. The cluster then begins a branch without any refusal.
 */

import { must } from '../../base/pure/assert.ts';
import type { Timer } from '../../base/pure/clock.ts';
import { hasCode, type QuorliteError } from '../../base/pure/errors.ts';
import type { ClusterId, GroupId, NodeId } from '../../base/pure/ids.ts';
import { problemsOf } from '../../base/pure/problems/list.ts';
import type { ProblemReport } from '../../base/pure/problems/problem.ts';
import { isOperational } from '../../base/system/failures.ts';
import { within } from '../../base/system/waiting.ts';
import type { ReplicatedDatabase } from '../../database/requests/replicated-database.ts';
import { barred } from '../../database/requests/write-barrier.ts';
import { isWitnessIn } from '../../replication/raft/config.ts';
import { hasQuorum } from '../../replication/raft/quorum.ts';
import { TOPIC } from '../../replication/replica/topics.ts';
import { noted, type Notes, withoutNotes } from '../catalog/archive-notes.ts';
import type { AheadNote } from '../catalog/records.ts';
import { emptyIfOlder } from '../control/barrier-relay.ts';
import { type Parts, STEP_MS } from '../control/parts.ts';
import { Peers } from '../control/peers.ts';
import {
  type ArchivedEnd,
  compareCatalog,
  type ComparedLogs,
  compareLogs,
  doubtfulOf,
  hasOwnPast,
  isUrgent,
  openEndsIn,
} from './ahead.ts';
import type { Reader } from './reader.ts';
import { ArchiveAhead, type Sources } from './sources.ts';

/** The most that a node has seen of its catalog's members since its start. */
type Stage = 'minority' | 'majority' | 'leader';

/** Writes wait at most this long in each stage. A majority may need several elections. */
const WAIT_MS: Readonly<Record<Stage, number>> = { minority: 3000, majority: 10_000, leader: 3000 };

/** How often a node looks for a leader while writes would wait, and asks that leader later. */
const LOOK_MS = { waiting: 50, later: 5000 };

/** A database without a majority keeps the others out of the archive for at most this long. */
const COMPARE_MS = 2500;

const REMEDY =
  'To take that data, stop all nodes, and run "quorlite recover" on one. To go on without it, ' +
  'give all nodes a new --archive URL, or run "quorlite recover --accept-loss"';

/** One node's part in the comparison of the archive with its cluster. */
export class SetBackWatch {
  readonly #parts: Parts;
  readonly #place: string;
  readonly #peers: Peers<null>;
  #released = Promise.withResolvers<void>();
  #wait: 'not begun' | 'begun' | 'expired' | 'over' = 'not begun';
  #timer: Timer | null = null;
  #stage: Stage = 'minority';
  #catalog: Pick<ReplicatedDatabase, 'leader'> | null = null;
  /** Whether a writer has found, since the cluster started, that the archive is not ahead. */
  #isCompared = false;
  /** Whether the branch has changed since that, and some groups have yet to be compared again. */
  #isDoubted = false;
  /** The groups that are known to contain their ends, while others have yet to be compared. */
  readonly #contained = new Set<GroupId>();
  /** What a writer has met in a branch that the cluster was known to contain. */
  #difference: ArchiveAhead | null = null;
  /** Whether this node has found that the cluster needs a new branch, and has yet to begin it. */
  #isForking = false;
  /** What this node has found, until its catalog has it. */
  #unnoted: AheadNote | null = null;

  /** `place` is that of the node's archive. */
  constructor(parts: Parts, place: string) {
    this.#parts = parts;
    this.#place = place;
    this.#peers = new Peers(parts.node, TOPIC.archiveCompared, async () => {
      this.#followStage();
      await this.#released.promise;
      return Uint8Array.of(Number(this.#isCompared));
    });
    parts.scope.onStop(() => this.#release());
  }

  /** Whether a write would have to wait. */
  get isAwaited(): boolean {
    return this.#wait === 'not begun' || this.#wait === 'begun';
  }

  /**
   * Guards the node's writes from now on, so call it before the node can lead a database. Resolves
   * when the cluster counts as compared. `mayRestore` says whether the node has `--restore-from`.
   */
  async run(catalog: Pick<ReplicatedDatabase, 'leader'>, mayRestore: boolean): Promise<void> {
    const { agent, node, logger, scope } = this.#parts;
    this.#catalog = catalog;
    node.writeBarrier.admission = (timeoutMs) =>
      this.#stage === 'leader' ? null : agent.catchUp(timeoutMs);
    node.writeBarrier.delay = () => {
      this.#followStage();
      // The comparison follows the restore of a new cluster, which must not wait for it.
      if (mayRestore && agent.catalog.planned.size > 0) return null;
      return this.isAwaited ? this.#beginWait() : null;
    };
    node.writeBarrier.refusal = () => this.#refusal();
    scope.onStop(problemsOf(logger).watch(() => this.#problems()));
    while (!scope.isStopped && !this.#isCompared) {
      const leader = catalog.leader()?.id ?? null;
      this.#followStage();
      if (leader !== null && leader !== node.id)
        await this.#ask(leader).catch(scope.tolerate(isOperational));
      await scope.sleep(
        this.isAwaited || this.#stage !== 'leader' ? LOOK_MS.waiting : LOOK_MS.later,
      );
    }
  }

  /**
   * For a new writer, before its first upload. `notes` must be newer than the manifest. An archive
   * that `isChanged` is compared again, because a copy of the cluster may have written it.
   *
   * @throws {ArchiveAhead} if the branch is merely ahead
   */
  async compare(
    reader: Reader,
    notes: Notes,
    { sources, isChanged }: { readonly sources: Sources; readonly isChanged: boolean },
  ): Promise<'contained' | 'diverged'> {
    const { manifest, damage } = reader;
    const parts = this.#parts;
    const isOwn = manifest.cluster === this.#cluster;
    const known = this.#ahead;
    // An archive that is not mounted, or is damaged, does not show that the difference has ended.
    if (known !== null && (!isOwn || damage !== null))
      throw new ArchiveAhead(known.what, known.group);
    if (isOwn && this.#difference !== null) return 'diverged';
    const logs = { parts, sources, reader, cluster: this.#cluster };
    const found = { catalog: parts.agent.catalog, notes };
    try {
      if (isOwn) compareCatalog(manifest, found);
      const isWhole = !isOwn || (await this.#compareLogs(logs, isChanged));
      await this.#end(isWhole, notes.ahead !== undefined);
      return 'contained';
    } catch (error) {
      if (!(error instanceof ArchiveAhead)) throw error;
      if (this.#isCompared) return 'diverged';
      await this.#note(error).catch(parts.scope.tolerate(isOperational));
      this.#release();
      if (await hasOwnPast(logs, found, error.group)) return 'diverged';
      throw error;
    }
  }

  /** Call it after a restore. Waits as a write would, with a time limit that counts from now. */
  async awaitBranch(): Promise<void> {
    this.#waitAnew(this.#stage);
    if (this.isAwaited) await this.#beginWait();
  }

  /** Whether the cluster is known to have had all that its branch has of a group. */
  isContained(group: GroupId): boolean {
    return (this.#isCompared && !this.#isDoubted) || this.#contained.has(group);
  }

  /** Call it when the archive has all that the cluster has. */
  onArchiveWhole(): void {
    this.#isCompared = true;
    this.#isDoubted = false;
  }

  /** Call it when a writer is about to begin a branch. A wait or a refusal ends in `onWritten`. */
  onFork(): void {
    this.#isForking = true;
  }

  /** Call it when a writer has added to its branch, and has reported the others. */
  async onWritten(): Promise<void> {
    if (this.#isForking) await this.#end(true, this.#parts.agent.catalog.archiveAhead !== null);
  }

  /** Call it if a writer has met entries of another past. Only digests show those of an image. */
  onDifference(error: ArchiveAhead): void {
    if (error.group === null ? this.#isCompared : this.isContained(error.group))
      this.#difference = error;
  }

  /** Call it for each other failure of the writer. */
  onFailure(error: unknown): void {
    if (hasCode(error, 'wrong-cluster')) this.#release();
    else if (this.isAwaited) void this.#beginWait();
  }

  get #cluster(): ClusterId {
    return must(this.#parts.node.host.cluster, () => 'The node is in no cluster');
  }

  get #ahead(): AheadNote | null {
    const { agent, node } = this.#parts;
    const note = (node.isLeader ? this.#unnoted : null) ?? agent.catalog.archiveAhead;
    return note?.place === this.#place && note.cluster === this.#cluster ? note : null;
  }

  /** Returns whether all groups have answered. */
  async #compareLogs(logs: ComparedLogs, isChanged: boolean): Promise<boolean> {
    const parts = this.#parts;
    const known = this.#ahead;
    if (isChanged) {
      this.#isDoubted = true;
      this.#contained.clear();
    }
    if (this.#isCompared && known === null && !this.#isDoubted) return true;
    const ends = openEndsIn(logs).filter(({ group }) => !this.#contained.has(group));
    // A log that has differed must be seen to fit.
    const differed = ends.filter(({ group }) => group === known?.group);
    if (known !== null && !(await this.#compareInTime(logs, differed)))
      throw new ArchiveAhead(known.what, known.group);
    const { first = [], next = [] } = Object.groupBy(ends, (end) =>
      isUrgent(parts, end) ? 'first' : 'next',
    );
    const isWhole = await this.#compareInTime(logs, first);
    if (known === null) this.#release();
    const doubtful = new Set(await doubtfulOf(parts, next));
    for (const end of next) if (!doubtful.has(end)) this.#contained.add(end.group);
    return (await this.#compareInTime(logs, [...doubtful])) && isWhole;
  }

  async #compareInTime(logs: ComparedLogs, ends: readonly ArchivedEnd[]): Promise<boolean> {
    const waiting = [...ends];
    const comparing = compareLogs(logs, waiting, (group) => this.#contained.add(group));
    try {
      await within(this.#parts.clock, COMPARE_MS, comparing);
    } finally {
      waiting.length = 0;
    }
    return ends.every(({ group }) => this.#contained.has(group));
  }

  /** Lets writes pass. `isWhole` says that all groups have been compared. */
  async #end(isWhole: boolean, hasNote: boolean): Promise<void> {
    const { agent, table } = this.#parts;
    this.#unnoted = null;
    this.#difference = null;
    if (hasNote) {
      await table.change([...noted({}), ...withoutNotes('ahead')], STEP_MS);
      await agent.catchUp(STEP_MS);
    }
    this.#isForking = false;
    this.#isCompared ||= isWhole;
    this.#isDoubted &&= !isWhole;
    if (isWhole) this.#contained.clear();
    this.#release();
  }

  async #note({ what, group }: ArchiveAhead): Promise<void> {
    const { agent, table } = this.#parts;
    const note = { cluster: this.#cluster, place: this.#place, what, group };
    const ahead = JSON.stringify(note);
    if (ahead === JSON.stringify(agent.catalog.archiveAhead)) return;
    this.#unnoted = note;
    await table.change(noted({ ahead }), STEP_MS);
    await agent.catchUp(STEP_MS);
    this.#unnoted = null;
  }

  /** The leader answers when its own writes no longer wait. */
  async #ask(leader: NodeId): Promise<void> {
    const parts = this.#parts;
    const asked = this.#peers.ask(leader, null, { timeoutMs: STEP_MS });
    const [isCompared] = await asked.catch(emptyIfOlder(parts, leader));
    // A leader without an archive compares nothing. If it is a witness, its successor does.
    if (isCompared === undefined && isWitnessIn(parts.node.host.config, leader)) return;
    if (this.isAwaited) await parts.agent.catchUp(STEP_MS);
    this.#isCompared ||= isCompared === 1;
    this.#release();
  }

  #beginWait(): Promise<void> {
    const { scope } = this.#parts;
    if (this.#wait === 'not begun') {
      this.#wait = 'begun';
      this.#timer = scope.after(WAIT_MS[this.#stage], () => this.#release('expired'));
    }
    return this.#released.promise;
  }

  /**
   * Nobody can compare before the catalog has a leader, so the time until then does not count. A
   * database may elect its own leader earlier, but not before its majority is connected.
   */
  #followStage(): void {
    if (this.#stage === 'leader') return;
    if ((this.#catalog?.leader() ?? null) !== null) this.#waitAnew('leader');
    else if (this.#stage === 'minority' && this.#hasMajority) this.#waitAnew('majority');
  }

  get #hasMajority(): boolean {
    const { node } = this.#parts;
    const connected = new Set(node.opened.transport.connected().map(({ id }) => id));
    return hasQuorum(node.host.config, (id) => id === node.id || connected.has(id));
  }

  #waitAnew(stage: Stage): void {
    this.#stage = stage;
    if (this.#wait === 'over') return;
    const hasWaiters = this.#wait === 'begun';
    this.#timer?.cancel();
    if (this.#wait === 'expired') this.#released = Promise.withResolvers();
    this.#wait = 'not begun';
    if (hasWaiters) void this.#beginWait();
  }

  #release(wait: 'expired' | 'over' = 'over'): void {
    this.#timer?.cancel();
    this.#wait = wait;
    this.#released.resolve();
  }

  #refusal(): QuorliteError | null {
    const note = this.#ahead;
    if (note === null) return null;
    return barred(`${reasonOf(note)}. ${REMEDY}`);
  }

  #problems(): ProblemReport[] {
    const note = this.#ahead;
    if (note === null) return [];
    const message = `Writes are refused: ${reasonOf(note)}`;
    return [{ kind: 'archive-ahead', message, remedy: REMEDY }];
  }
}

function reasonOf({ place, what }: AheadNote): string {
  const cause = 'so the data directories were rolled back, or are a copy';
  return `the archive ${place} has ${what} that this cluster lacks, ${cause}`;
}
