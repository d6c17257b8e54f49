/**
 * What a writer does about the other branches. It reports each that is not settled as the loss
 * `archive-branch`, settles it when the operator dismisses that, and deletes it a retention later.
 *
 * The note `reported` has the newest log object of each branch at the time of its report. It is
 * stored after the loss. So a branch with such a note, and without the loss, was dismissed.
 */

import { isDeepStrictEqual } from 'node:util';

import type { ClusterId } from '../../../base/pure/ids.ts';
import { problemsOf } from '../../../base/pure/problems/list.ts';
import type { ProblemReport } from '../../../base/pure/problems/problem.ts';
import { sh } from '../../../base/pure/sh.ts';
import type { Scope } from '../../../base/system/scope.ts';
import { noted, readNotes } from '../../catalog/archive-notes.ts';
import { dismissedLoss, FURTHER_SUBJECT } from '../../catalog/losses.ts';
import { STEP_MS } from '../../control/parts.ts';
import type { Shared } from '../backlogs.ts';
import { EncryptedStore, numbered } from '../encrypted-store.ts';
import type { LogWriter } from '../log-writer.ts';
import { Reader } from '../reader.ts';
import { unlisted } from '../store-errors.ts';
import { inheritsVolume, subjectsWithoutBase } from './borrow.ts';
import { type ExclusiveWrites, KnownStates, writesOnlyIn, writesText } from './exclusive.ts';
import { announceBranch, listBranches, signOf, storeOfBranch, urlOfBranch } from './folders.ts';
import { changeKeyOf, removeBranch, type WholeArchive } from './others.ts';
import { type Branch, isBegun, isReadable, readBranches } from './read.ts';
import {
  branchesToRekey,
  type BranchFacts,
  type BranchId,
  type Closing,
  type Closings,
  closingOf,
  isExpired,
  isSettled,
  mergedClosings,
  ROOT,
  writerOf,
} from './records.ts';

/** Options of `BranchUpkeep`. */
export interface BranchUpkeepOptions {
  readonly archive: WholeArchive;
  readonly cluster: ClusterId;
  readonly id: BranchId;
  /** The branches as the writer has read them at its start. */
  readonly branches: readonly Branch[];
  readonly checkMs: number;
  /** How long the writer of a closed branch may take to open it again. */
  readonly waitMs: number;
  /** Whether a stamp is before the retention. */
  readonly isOld: (stampMs: number) => boolean;
  /** Since when the writer's branch has lacked something, by the monotonic clock, or Infinity. */
  readonly behindSince: () => number;
}

/** Reads the other branches regularly, until `scope` stops. */
export class BranchUpkeep {
  /** Why a restore would not find the writer's branch, or null. */
  problem: string | null = null;
  readonly scope: Scope;
  readonly #shared: Shared;
  readonly #log: LogWriter;
  readonly #options: BranchUpkeepOptions;
  readonly #removed = new Set<BranchId>();
  /** The closings that `turn` must add before their branches are deleted. */
  #expired: Closings = {};
  #others: readonly Branch[];
  /** When the writer's branch was first seen with all bases, by the monotonic clock. */
  #basedAt: number | null = null;
  /** The branches and the losses on which `turn` has last acted. */
  #handled: { readonly others: readonly Branch[]; readonly losses: string } | null = null;

  constructor(shared: Shared, log: LogWriter, options: BranchUpkeepOptions) {
    this.#shared = shared;
    this.#log = log;
    this.#options = options;
    this.#others = options.branches.filter((one) => one.id !== options.id && isBegun(one));
    this.scope = shared.parts.scope.child();
    this.scope.spawn(this.#run());
  }

  /** Whether another branch closes the writer's. Its next log object opens it again. */
  get isClosed(): boolean {
    return this.#others.length > 0 && closingOf(this.#others, this.#own) !== null;
  }

  /** Whether `turn` has reported the branches that the writer has found at its start. */
  get hasReported(): boolean {
    return this.#handled !== null;
  }

  /** Whether a cluster has an open branch besides the writer's. */
  hasOpenBranch(cluster: ClusterId): boolean {
    return this.#others.some((one) => writerOf(one) === cluster && this.#closingOf(one) === null);
  }

  /** Reports and settles branches. `append` adds a log object with new closings. */
  async turn(append: (closed: Closings) => Promise<void>): Promise<void> {
    const others = this.#others;
    const shown = this.#reportedIds();
    const expired = this.#expired;
    const isHandled =
      others === this.#handled?.others && lossesKeyOf(shown) === this.#handled.losses;
    if (isHandled && Object.keys(expired).length === 0) return;
    this.#expired = {};
    await this.#endContainedLosses();
    const unsettled = others.filter((one) => !isSettled(this.#all, one));
    const dismissed = await this.#report(unsettled);
    const closed = { ...mergedClosings(this.#all, this.#options.id), ...expired, ...dismissed };
    if (!isDeepStrictEqual(closed, this.#log.manifest.closed ?? {})) await append(closed);
    // A new loss counts as seen, because it may be dismissed before the next turn.
    const raised = unsettled.flatMap(({ id }) => (id in dismissed ? [] : id));
    const seen = shown.includes(FURTHER_SUBJECT) ? shown : [...shown, ...raised];
    this.#handled = { others, losses: lossesKeyOf(seen) };
  }

  get #own(): BranchFacts {
    const { manifest } = this.#log;
    return { id: this.#options.id, newest: manifest.number, manifest };
  }

  get #all(): BranchFacts[] {
    return [this.#own, ...this.#others];
  }

  #closingOf(branch: Branch): Closing | null {
    return closingOf(this.#all, branch);
  }

  #reportedIds(): string[] {
    const { losses } = this.#shared.parts.agent.catalog;
    return losses.flatMap(({ kind, subject }) => (kind === 'archive-branch' ? subject : []));
  }

  /** A recovery may have taken all writes of a branch that the cluster had reported before. */
  async #endContainedLosses(): Promise<void> {
    const { agent, table } = this.#shared.parts;
    const isTaken = (branch: Branch): boolean => {
      const closing = this.#closingOf(branch);
      return closing?.isContained === true && closing.by === this.#options.cluster;
    };
    const taken = new Set(this.#others.filter(isTaken).map(({ id }) => id));
    const changes = agent.catalog.losses.flatMap(({ kind, subject, id }) =>
      kind === 'archive-branch' && taken.has(subject) && id !== undefined ? dismissedLoss(id) : [],
    );
    if (changes.length > 0) await table.change(changes, STEP_MS);
  }

  /** Returns the closings of the branches that the operator has dismissed. */
  async #report(unsettled: readonly Branch[]): Promise<Closings> {
    if (unsettled.length === 0) return {};
    const { parts, losses } = this.#shared;
    const { table, agent, logger, clock } = parts;
    const { reported: text = '{}' } = await readNotes(table);
    // In this order, so that the catalog has the loss of each note, unless that was dismissed.
    await agent.catchUp(STEP_MS);
    const reported = JSON.parse(text) as Record<BranchId, number>;
    const shown = this.#reportedIds();
    const atMs = Math.floor(clock.calendar());
    const dismissed: Record<BranchId, Closing> = {};
    for (const branch of unsettled) {
      const { id, newest: through } = branch;
      if (reported[id] !== through) problemsOf(logger).raise(this.#lossOf(branch));
      else if (!shown.includes(id) && !shown.includes(FURTHER_SUBJECT)) {
        const closing = { through, cluster: writerOf(branch), by: this.#options.cluster, atMs };
        dismissed[id] = { ...(this.#closingOf(branch) ?? closing), settledMs: atMs };
      }
    }
    const now = JSON.stringify(Object.fromEntries(unsettled.map((one) => [one.id, one.newest])));
    if (now === text) return dismissed;
    await losses.send(STEP_MS);
    await table.change(noted({ reported: now }), STEP_MS);
    await agent.catchUp(STEP_MS);
    return dismissed;
  }

  #lossOf(branch: Branch): ProblemReport {
    const { id, manifest } = branch;
    const own = KnownStates.of([this.#log.manifest]);
    const writes = manifest === null ? [] : writesOnlyIn(manifest, (state) => own.contain(state));
    const content = writes.length > 0 ? `has ${writesText(writes)}` : 'may have changes';
    // A stored loss keeps its text, although a recovery may close the branch.
    const choice =
      this.#closingOf(branch) === null ? '. A restore must choose while both are open' : '';
    const lack = `The branch ${id} of the archive ${content} that this cluster lacks`;
    return {
      kind: 'archive-branch',
      subject: id,
      message: `${lack}${choice}. A dismissal gives that branch up`,
      remedy: remedyFor(urlOfBranch(this.#options.archive, id), writes),
    };
  }

  async #run(): Promise<void> {
    const { scope } = this;
    const { checkMs } = this.#options;
    for (await scope.sleep(checkMs); !scope.isStopped; await scope.sleep(checkMs))
      await this.#survey().catch((error: unknown) => {
        if (!scope.isStopped) this.#shared.onFailure(error);
      });
  }

  async #survey(): Promise<void> {
    const { archive, id } = this.#options;
    if (this.#log.manifest.number === 0) return;
    const own = { ...this.#own, reader: new Reader(this.#log.output.store) };
    const all = await readBranches(archive, (one) => (one === id ? own : this.#unlessChanged(one)));
    // The branches may be those of another archive.
    await archive.prove();
    const isHandled = this.#handled?.others === this.#others;
    // An interrupted deletion may have left a branch without its log.
    const others = all.filter((one) => one.id !== id && (isBegun(one) || isExpired(all, one)));
    if (!isDeepStrictEqual(others.map(versionOf), this.#others.map(versionOf)))
      this.#others = others;
    else if (isHandled) await this.#tidyUp();
    await this.#checkSign();
  }

  /** Reading a branch takes many requests, and most branches never change again. */
  async #unlessChanged(id: BranchId): Promise<Branch | null> {
    const known = this.#others.find((one) => one.id === id);
    if (known === undefined || !isReadable(known) || this.#removed.has(id)) return null;
    const store = new EncryptedStore(storeOfBranch(this.#options.archive.store, id), null);
    // A writer that restarts the log adds keys.
    const hasSameKeys = (await store.numbers('keys')).at(-1) === known.reader.store.keys.number;
    const isSame = hasSameKeys && !(await store.has(numbered('log', known.newest + 1)));
    return isSame && known.reader.damage === null ? known : null;
  }

  async #checkSign(): Promise<void> {
    const { archive, id } = this.#options;
    const isListed = async (): Promise<boolean> => (await listBranches(archive.store)).includes(id);
    if (id !== ROOT && !(await isListed())) {
      await announceBranch(archive.store, id);
      this.problem = (await isListed()) ? null : unlisted(signOf(id)).message;
    } else this.problem = null;
  }

  /** The writer's manifest must have the closings of the branches that go. */
  async #tidyUp(): Promise<void> {
    const { archive, cluster, id, isOld, waitMs } = this.#options;
    const nowMs = this.#shared.parts.clock.calendar();
    const all = this.#all;
    const toRekey = branchesToRekey(all, cluster, nowMs - waitMs);
    const hasMoments = this.#hasMoments();
    const mayBorrow = (one: BranchFacts): boolean => {
      if (isSettled(all, one) || one.manifest === null) return false;
      if (subjectsWithoutBase(one.manifest).length > 0) return true;
      if (one.id === id && hasMoments) return false;
      // The writer of another branch may have been lost before a volume had a complete moment.
      return inheritsVolume(Object.values(one.manifest.databases));
    };
    for (const branch of this.#others) {
      const closing = this.#closingOf(branch);
      if (closing === null || this.isClosed || this.#removed.has(branch.id)) continue;
      // A writer that still runs may be about to open its branch again.
      if (nowMs <= closing.atMs + waitMs) continue;
      if (closing.isExpired === true) {
        await removeBranch(archive, branch);
        this.#removed.add(branch.id);
        continue;
      }
      // Also if the branch is due, because the old key may be gone before its deletion has ended.
      if (toRekey.includes(branch)) await changeKeyOf(archive, branch);
      const isDue = closing.settledMs !== null && isOld(closing.settledMs);
      if (isDue && !all.some(mayBorrow))
        this.#expired = { ...this.#expired, [branch.id]: { ...closing, isExpired: true } };
    }
  }

  /**
   * Whether each volume has a complete moment in the writer's branch. The bases are of different
   * times, so that needs all entries up to the last of them.
   */
  #hasMoments(): boolean {
    if (subjectsWithoutBase(this.#log.manifest).length > 0) return false;
    this.#basedAt ??= this.#shared.parts.clock.now();
    return this.#options.behindSince() > this.#basedAt;
  }
}

/** A stored loss keeps its first text, so the remedy also says where later writes are listed. */
function remedyFor(url: string, writes: readonly ExclusiveWrites[]): string {
  const kinds = new Set(writes.map(({ kind }) => kind));
  const commands: string[] = [];
  if (kinds.has('database') || kinds.size === 0)
    commands.push(sh`quorlite restore FILE --db NAME --from ${url}`);
  if (kinds.has('volume')) commands.push(sh`quorlite volume export NAME FOLDER --from ${url}`);
  return (
    'The branch may have got further writes, which "quorlite archive list" shows. ' +
    `Save what you need with: ${commands.join(', and with: ')}. ` +
    'Then dismiss this loss, which gives the branch up'
  );
}

/** Returns what differs between two readings of a branch if it has changed. */
function versionOf(branch: Branch): unknown {
  const read = isReadable(branch) && [branch.reader.store.keys.text, branch.manifest.number];
  return [branch.id, branch.newest, read];
}

function lossesKeyOf(ids: readonly string[]): string {
  return [...new Set(ids)].sort().join();
}
