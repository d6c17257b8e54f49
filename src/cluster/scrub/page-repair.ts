/**
 * Repairs `main.db` in place, with pages that have the checksums in this node's `main.state`. So a
 * database stays in use or asleep, keeps its history, and heals even if each copy has some damage.
 */

import { finished } from '../../base/disk/task.ts';
import { must } from '../../base/pure/assert.ts';
import { messageOf } from '../../base/pure/errors.ts';
import type { NodeId } from '../../base/pure/ids.ts';
import { isOperational } from '../../base/system/failures.ts';
import { within } from '../../base/system/waiting.ts';
import { Pace } from '../../database/history/pace.ts';
import { openRetired } from '../../database/history/past.ts';
import { failureOf } from '../../database/state/failure.ts';
import { CLUSTER_GROUP } from '../../replication/host/node-ports.ts';
import { DamagedPage, PAGE_BYTES } from '../../sqlite/pages/base-file.ts';
import type { MainFile } from '../../sqlite/pages/main-file.ts';
import type { StoredState } from '../../sqlite/pages/state-record.ts';
import { STEP_MS } from '../control/parts.ts';
import { checkpoint, makePages } from '../history/local-history.ts';
import { reserveRoom } from '../local/reserve-room.ts';
import { changing, type ScrubParts } from './groups.ts';
import { replaceCondemned } from './history-repair.ts';
import type { RemainingDamage, RepairOutcome } from './kind.ts';
import { PageFiles, RUN_PAGES } from './page-files.ts';
import type { PagePeers } from './page-peers.ts';

/** The part that stands for `main.state` and all runs. */
export const ALL_PAGES = 'all';

/** The pause after waking a database, so that damage to many wakes no crowd. */
const WAKE_PAUSE_MS = 1000;

type DatabaseFile = 'main.db' | 'main.state';

/** One attempt. Call `run` once. */
export class PageRepair {
  /** After `run`: why the archive could not be read, or null. */
  archiveFailure: string | null = null;
  readonly #parts: ScrubParts;
  readonly #peers: PagePeers;
  readonly #files: PageFiles;
  readonly #pace: Pace;
  readonly #repaired = new Set<DatabaseFile>();
  readonly #silent = new Set<NodeId>();
  /** Whether another node has a copy, but with another checkpoint. */
  #hasOtherVersion = false;

  constructor(parts: ScrubParts, peers: PagePeers, files: PageFiles) {
    this.#parts = parts;
    this.#peers = peers;
    this.#files = files;
    this.#pace = new Pace(parts.clock, parts.scope.signal);
  }

  async run(parts: readonly string[]): Promise<RepairOutcome> {
    const damage = await this.#repair(parts);
    const repaired = damage === null ? [...this.#repaired] : [];
    return { repaired: repaired.map((name) => this.#files.directory.pathOf(name)), damage };
  }

  async #repair(parts: readonly string[]): Promise<RemainingDamage | null> {
    const files = this.#files;
    const state = await files.findState();
    if (state.kind === 'unwritten') return null;
    if (state.kind === 'interrupted') {
      await this.#open();
      throw changing();
    }
    if (state.kind !== 'intact') return this.#replaceCopy();
    const runs = parts.includes(ALL_PAGES)
      ? Array.from({ length: Math.ceil(state.sums.pageCount / RUN_PAGES) }, (_, run) => run)
      : parts.map(Number);
    await this.#patchFromPeers(state, await this.#damagedAmong(state, runs));
    if (files.custody.kind === 'open' && (await files.readState()).kind === 'damaged')
      await this.#rewrite('main.state');
    const lacking = await this.#damagedAmong(state, runs);
    if (lacking.length > 0) await this.#patchFromArchive(state, lacking);
    const left = await this.#damagedAmong(state, lacking);
    if (left.length === 0 && lacking.length > 0) this.#resume();
    if (left.length === 0) return null;
    if (this.#hasOtherVersion && (await this.#takeOtherVersion())) return null;
    return this.#damageOf('main.db', left.map(String));
  }

  /** No other node had the pages, so the snapshot for which a replica waits may never come. */
  #resume(): void {
    const { group, custody } = this.#files;
    if (custody.kind !== 'open') return;
    const replica = this.#parts.node.host.groups.replica(group);
    replica?.repair.onRepaired(() => custody.machine.resume());
  }

  async #damagedAmong(state: StoredState, runs: readonly number[]): Promise<number[]> {
    const damaged: number[] = [];
    for (const run of runs) {
      if (this.#files.readRun(state, run).damaged.length > 0) damaged.push(run);
      if (this.#pace.isDue) await this.#pace.pause();
    }
    return damaged;
  }

  async #patchFromPeers(state: StoredState, runs: readonly number[]): Promise<void> {
    const files = this.#files;
    const { group, custody } = files;
    for (const run of runs) {
      const [page] = files.readRun(state, run).damaged;
      // The machine still has the file that was deleted or replaced, and would go on writing it.
      if (custody.kind === 'open' && page !== undefined && isReadable(custody.machine.main, page))
        return this.#rewrite('main.db');
      for (const id of this.#peers.holdersOf(group)) {
        const pages = files.readRun(state, run).damaged;
        if (pages.length === 0 || this.#silent.has(id)) continue;
        const answer = await this.#peers.ask(id, { group, pages });
        if (answer === null) this.#silent.add(id);
        if (answer === null || answer.index === null) continue;
        const fitting = await this.#patch(state, answer.pages);
        this.#hasOtherVersion ||= fitting < pages.length && answer.index !== state.mark.index;
      }
    }
  }

  async #patchFromArchive(state: StoredState, runs: readonly number[]): Promise<void> {
    const { node, scope } = this.#parts;
    const { group } = this.#files;
    const archive = node.options.repairArchive ?? null;
    if (archive === null || group === CLUSTER_GROUP) return;
    try {
      const cluster = must(node.host.cluster, () => 'A member has no cluster');
      const wanted = { cluster, group, index: state.mark.index };
      using pages = makePages(this.#parts, state.sums.pageCount * PAGE_BYTES);
      if (!(await archive.rebuild(wanted, pages, scope))) return;
      for (const run of runs) {
        const { damaged } = this.#files.readRun(state, run);
        const offered = damaged.map((page) => [page, Uint8Array.from(pages.view(page))] as const);
        await this.#patch(state, new Map(offered));
        await this.#pace.pause();
      }
    } catch (error) {
      if (!isOperational(error)) throw error;
      this.archiveFailure = messageOf(error);
    }
  }

  async #patch(state: StoredState, pages: ReadonlyMap<number, Uint8Array>): Promise<number> {
    const fitting = await finished(this.#files.patch(state, pages));
    if (fitting > 0) this.#repaired.add('main.db');
    return fitting;
  }

  async #rewrite(name: DatabaseFile): Promise<void> {
    const { custody } = this.#files;
    if (custody.kind !== 'open') throw changing();
    const { opened } = this.#parts.node;
    using _room = name === 'main.db' ? reserveRoom(opened, custody.machine.bytes, 'copy') : null;
    const error = await new Promise<Error | null>((done) => custody.machine.rewrite(name, done));
    if (error !== null) throw failureOf(error);
    this.#repaired.add(name);
  }

  /** Without `main.state`, no page can be checked, so the whole copy comes from another node. */
  async #replaceCopy(): Promise<RemainingDamage | null> {
    const { group } = this.#files;
    for (const id of this.#peers.holdersOf(group)) {
      const answer = await this.#peers.ask(id, { group, pages: [] });
      if (answer === null) this.#silent.add(id);
      else this.#hasOtherVersion ||= answer.index !== null;
    }
    // Opening the only copy would stop the node.
    if (this.#hasOtherVersion && (await this.#takeOtherVersion())) return null;
    const { kind } = await this.#files.readState();
    return this.#damageOf(kind === 'intact' ? 'main.db' : 'main.state', [ALL_PAGES]);
  }

  /**
   * A living group asks for a snapshot if it cannot open its files. Otherwise the next checkpoints
   * overwrite the page here, or make it equal there. Returns whether the files are intact now.
   */
  async #takeOtherVersion(): Promise<boolean> {
    const { group, custody } = this.#files;
    if (custody.kind === 'ended') {
      this.#parts.node.history.damage.condemnLastState(group);
      if ((await replaceCondemned(this.#parts, group, [])) !== null) return false;
    } else {
      const wasDamaged = (await this.#files.findState()).kind === 'damaged';
      await this.#open();
      const { kind } = await new PageFiles(this.#parts, group).readState();
      if (!wasDamaged || kind !== 'intact') return false;
    }
    this.#repaired.add('main.state');
    return true;
  }

  /** Opening also completes a checkpoint that a crash has interrupted. */
  async #open(): Promise<void> {
    const { node, clock, scope } = this.#parts;
    const { group, custody } = this.#files;
    if (custody.kind === 'ended') return (await openRetired(node.history, group))[Symbol.dispose]();
    const opening = node.held.get(group)?.use(async (database) => {
      await database.caughtUp(STEP_MS);
      // If the log has all entries, no snapshot comes, and only a checkpoint replaces the files.
      if (node.machines.get(group)?.main.mark === null) await checkpoint(this.#parts, group);
    });
    if (opening === undefined) return;
    await within(clock, STEP_MS, opening.catch(scope.tolerate(isOperational)));
    await scope.sleep(WAKE_PAUSE_MS);
  }

  #damageOf(name: DatabaseFile, parts: readonly string[]): RemainingDamage {
    const { custody, directory } = this.#files;
    const found = { parts, isPast: custody.kind === 'ended', files: [directory.pathOf(name)] };
    if (this.#hasOtherVersion)
      return { ...found, isLost: false, reason: 'it waits for a copy from another node' };
    if (this.#silent.size > 0)
      return { ...found, isLost: false, reason: `no answer from ${[...this.#silent].join(', ')}` };
    const failure = this.archiveFailure;
    const archive = failure === null ? '' : `, and the archive cannot be used (${failure})`;
    return { ...found, isLost: true, reason: `no node has an intact copy${archive}` };
  }
}

function isReadable(main: MainFile, page: number): boolean {
  try {
    main.read(page, new Uint8Array(PAGE_BYTES), 0);
    return true;
  } catch (error) {
    if (error instanceof DamagedPage) return false;
    throw error;
  }
}
