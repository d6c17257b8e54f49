import { assert } from '../../src/base/pure/assert.ts';
import { type Mutation, MUTATIONS } from './mutations.ts';
import { drawPlan } from './plan.ts';
import { run } from './run.ts';

/** The result of searching for one deliberate bug. */
export interface Proof {
  readonly name: string;
  /** The first seed that detected the bug; null if none did. */
  readonly found: number | null;
  /** The invariant that the bug violated. */
  readonly by: string;
}

/**
 * Runs the simulation with a deliberate bug, trying up to `seedsMax` seeds until a run fails. To
 * prove that the bug caused the failure, checks that the same seed passes without the bug.
 */
export function findMutation(mutation: Mutation, seedsMax: number = mutation.seeds): Proof {
  for (let seed = 1; seed <= seedsMax; seed++) {
    const nodes = mutation.setup?.nodes;
    const protocol = mutation.setup?.chain === undefined ? 'raft' : 'chain';
    const plan = drawPlan(seed, { protocol, ...(nodes === undefined ? {} : { nodes }) });
    const setup = { ...plan.setup, ...mutation.setup };
    // After `safetyMs`, the simulation requires a stable leader. Drop faults scheduled for that
    // period, because they would make the simulation fail even without the deliberate bug.
    const faults = [...plan.faults, ...(mutation.faults ?? [])]
      .filter(({ at }) => at < setup.safetyMs)
      .toSorted((l, r) => l.at - r.at);
    const mutated = { ...plan, setup, faults };
    const { failure } = run(mutated, { mutation });
    if (failure === null) continue;
    assert(
      !failure.message.startsWith('TypeError'),
      () => `The bug ${mutation.name} no longer fits the code that it changes: ${failure.message}`,
    );
    const healthy = run(mutated).failure;
    assert(
      healthy === null,
      () => `The plan also fails without the bug ${mutation.name}: ${healthy?.message}`,
    );
    return { name: mutation.name, found: seed, by: failure.invariant };
  }
  return { name: mutation.name, found: null, by: '' };
}

/**
 * Runs the simulation with each deliberate bug (mutation) whose name starts with `name`, or with
 * every bug if `name` is null. Returns true if all of them were detected.
 */
export function proveMutations(name: string | null): boolean {
  const chosen = MUTATIONS.filter((mutation) => mutation.name.startsWith(name ?? ''));
  let escaped = 0;
  for (const mutation of chosen) {
    const { found, by } = findMutation(mutation);
    if (found === null) escaped++;
    const verdict = found === null ? `MISSED by ${mutation.seeds} seeds` : `seed ${found}, ${by}`;
    console.log(`${mutation.name.padEnd(30)} ${verdict.padEnd(22)} ${mutation.what}`);
  }
  console.log(`${chosen.length - escaped} of ${chosen.length} deliberate bugs found`);
  return escaped === 0;
}
