/**
 * What an archive with several pasts promises. The model knows each write and each past, and
 * nothing of runs, forks or closings.
 *
 * 1. Every state that a reader gives, of any branch, is of one past.
 * 2. A plain restore omits no archived write unless the operator has chosen that. It refuses only
 *    after a mishap has made a second past, and until the operator has dismissed that.
 * 3. A time gives what was served then, or names a gap. The exception is a time whose writes were
 *    lost with their disks, so that nothing can know of them.
 * 4. Archived writes that the serving cluster lacks are reported, and stay restorable until the
 *    operator dismisses them. Their branch is gone one retention later.
 * 5. Without a mishap, a cluster reports nothing, also after a plain restore or recovery.
 * 6. A cluster that serves gets its writes into the archive within seconds, also a restored one
 *    and also beside a drill. `scene.ts` checks that.
 *
 * Without conditional uploads, a clone and its original can hide each other's newest objects until
 * one has begun a branch. Their writes count as archived only after that.
 */

import type { Problem } from '../../../src/base/pure/problems/problem.ts';
import type { BranchId } from '../../../src/cluster/archive/branches/records.ts';
import type { World } from '../world.ts';
import { type Ids, isVolume } from './contents.ts';

/** The databases and volumes of a cluster, by name. */
export type States = ReadonlyMap<string, Ids>;

/** What a reader gives for a name. It warns of a state that `isEarlier`. */
export type Found =
  | { readonly kind: 'state'; readonly ids: Ids; readonly isEarlier: boolean }
  | { readonly kind: 'gap'; readonly reason: string };

/** What a reader gives for one moment, by name. */
export type Reading = ReadonlyMap<string, Found>;

/** The last state of each branch. `present` is null if a plain restore refuses to choose. */
export interface Survey {
  readonly branches: ReadonlyMap<BranchId, Reading>;
  readonly present: BranchId | null;
}

/** What a cluster has served since its start, its restore, its recovery or its set-back. */
export interface Past {
  readonly states: Map<string, Ids>;
  /** All writes that it has had, also those of dropped databases. */
  readonly writes: Set<number>;
  /** The names that a set-back may have changed, and of which nothing else shows that yet. */
  readonly unproven: Set<string>;
}

/** A time, and what each cluster has served then. The first is production. */
export interface Mark {
  readonly clockMs: number;
  readonly served: readonly [States, ...States[]];
  /** The pasts that have served then, and have not caught up with the archive since. */
  readonly awaited: Set<Past>;
  /** Whether the archive had everything then, and so must give that time for its retention. */
  isOwed: boolean;
}

/** The writes, the pasts and the operator's decisions of one story. */
export class BranchModel {
  /** Whether the archive may have a second past that the operator has yet to dismiss. */
  isContested = false;
  /** Whether the cluster has any reason to report a loss. */
  mayReport = false;
  /** Whether a recovery could not read the archive, and so must say that. */
  hasRecoveredBlind = false;
  marks: Mark[] = [];
  readonly #world: World;
  readonly #pasts: Past[] = [];
  /** The state that each write has made. */
  readonly #stateAfter = new Map<number, Ids>();
  /** The writes that a reader has ever given. */
  readonly #archived = new Set<number>();
  /** The writes that the operator has dropped or dismissed. */
  readonly #givenUp = new Set<number>();
  /** The writes that the operator has restored or recovered without. */
  readonly #rejected = new Set<number>();

  constructor(world: World) {
    this.#world = world;
  }

  /** Begins a past with the states of a restore, a recovery or an image. */
  begin(states: States, earlier: Iterable<number> = []): Past {
    for (const [name, ids] of states) this.#judgeState(`a new cluster's ${name}`, ids);
    const writes = new Set([...earlier, ...idsIn(states)]);
    const past = { states: new Map(states), writes, unproven: new Set<string>() };
    this.#pasts.push(past);
    return past;
  }

  /** Returns the state that the next write to a name would make. */
  nextState(past: Past, name: string): Ids {
    const id = this.#stateAfter.size + 1;
    const ids = [...(past.states.get(name) ?? []), id];
    this.#stateAfter.set(id, ids);
    past.writes.add(id);
    return ids;
  }

  /** Returns those of some writes that the operator has not given up. */
  owedOf(ids: Iterable<number>): Set<number> {
    return new Set(ids).difference(this.#givenUp);
  }

  onGivenUp(ids: Iterable<number>): void {
    for (const id of ids) this.#givenUp.add(id);
  }

  /** The operator has asked for a cluster that may lack these writes. */
  onRejected(ids: Iterable<number>): void {
    for (const id of ids) this.#rejected.add(id);
    this.mayReport = true;
  }

  /** Call it for a set-back, a clone or a drill. */
  onMishap(): void {
    this.isContested = true;
    this.mayReport = true;
    for (const mark of this.marks) mark.isOwed = false;
  }

  /** No other cluster runs, and the operator has dismissed every loss. */
  onAllDismissed(): void {
    this.isContested = false;
    this.mayReport = false;
    this.hasRecoveredBlind = false;
  }

  /** The archive has all that a past has. */
  onCaughtUp(past: Past): void {
    past.unproven.clear();
    for (const { awaited } of this.marks) awaited.delete(past);
  }

  /** A recovered cluster knows what its node has served. */
  onRecovered(before: Past, after: Past): void {
    for (const { awaited } of this.marks) if (awaited.delete(before)) awaited.add(after);
  }

  /**
   * Judges the promises 1 and 2, and that no write leaves the archive unasked. New writes in a
   * `contested` branch do not count as archived yet.
   */
  judgeSurvey({ branches, present }: Survey, contested: BranchId | null): void {
    const kept = new Set<number>();
    for (const [branch, reading] of branches) {
      this.judgeOnePast(`the branch ${branch}`, statesOf(reading));
      const ids = idsIn(statesOf(reading));
      for (const id of ids) kept.add(id);
      for (const id of branch === contested ? [] : ids) this.#archived.add(id);
    }
    const owed = this.owedOf(this.#archived);
    this.#expectNone('expiry', owed.difference(kept), 'no branch has the archived writes');
    if (present === null) {
      this.#world.count('branches: plain restores refused');
      if (!this.isContested) this.#world.violate('restored', 'a restore refuses with one past');
      return;
    }
    const given = new Set(idsIn(statesOf(branches.get(present) ?? new Map())));
    const omitted = owed.difference(this.#rejected).difference(given);
    this.#expectNone('restored', omitted, `a plain restore takes ${present}, and omits the writes`);
  }

  judgeOnePast(what: string, states: States): void {
    for (const [name, ids] of states) this.#judgeState(`${name} of ${what}`, ids);
    const found = new Set(idsIn(states));
    if (!this.#pasts.some(({ writes }) => found.isSubsetOf(writes)))
      this.#world.violate('restored', `${what} mixes two pasts: ${textOf(states)}`);
  }

  /** Judges the promise 3. */
  judgeTime({ clockMs, served, isOwed }: Mark, reading: Reading): void {
    const world = this.#world;
    const ageMs = world.clock.calendar() - clockMs;
    const time = `the time ${((world.now - ageMs) / 1000).toFixed(3)} s`;
    const isKept = isOwed && ageMs < Number(world.plan.retentionMs);
    for (const [name, found] of reading) {
      world.count(`branches: times with a ${found.kind}`);
      if (found.kind === 'gap') {
        if (isKept) world.violate('moments', `${time} of ${name} is refused: ${found.reason}`);
        continue;
      }
      const isServed = served.some((states) => states.get(name)?.join() === found.ids.join());
      // An export says which earlier moment it gives.
      if (isServed || (found.isEarlier && !isKept && isVolume(name))) continue;
      const text = `${time} gives ${name} [${found.ids.join()}]`;
      world.violate('moments', `${text}, but it had ${served.map(textOf).join(' or ')}`);
    }
  }

  /** Says how the problems of a cluster break the promises 4 and 5, or returns null. */
  complaintAbout(problems: readonly Problem[], past: Past, { branches }: Survey): string | null {
    const first = problems.find(({ kind }) => !this.hasRecoveredBlind || kind !== 'recovery-loss');
    if (first !== undefined && !this.mayReport)
      return `a cluster without a mishap reports ${first.kind}: ${first.message}`;
    const reported = problems.flatMap(({ kind, subject }) =>
      kind === 'archive-branch' ? idsIn(statesOf(branches.get(subject) ?? new Map())) : [],
    );
    const lacking = this.owedOf(this.#archived).difference(past.writes);
    const silent = [...lacking.difference(new Set(reported))];
    return silent.length === 0 ? null : `no problem names the archived writes ${silent.join()}`;
  }

  #judgeState(what: string, ids: Ids): void {
    const made = this.#stateAfter.get(ids.at(-1) ?? 0) ?? [];
    if (made.join() !== ids.join())
      this.#world.violate('restored', `${what} has [${ids.join()}], which no past had`);
  }

  #expectNone(invariant: 'expiry' | 'restored', ids: ReadonlySet<number>, text: string): void {
    if (ids.size > 0) this.#world.violate(invariant, `${text} ${[...ids].join()}`);
  }
}

/** Returns the states of a reading, without its gaps. */
export function statesOf(reading: Reading): States {
  const states = new Map<string, Ids>();
  for (const [name, found] of reading) if (found.kind === 'state') states.set(name, found.ids);
  return states;
}

/** Returns all writes of some states. */
export function idsIn(states: States): number[] {
  return [...states.values()].flat();
}

/** Describes states. Equal texts mean equal writes under equal names. */
export function textOf(states: States): string {
  const texts = [...states].flatMap(([name, ids]) =>
    ids.length > 0 ? `${name} [${ids.join()}]` : [],
  );
  return texts.sort().join(', ');
}
