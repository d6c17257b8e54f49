/**
 * Runs one simulation in two phases. In the safety phase, faults are injected and no invariant may
 * be violated. In the liveness phase, all faults have ended. The cluster must then recover and
 * serve all clients, and all nodes must reach the same state.
 */
import { AssertionError } from '../../src/base/pure/assert.ts';
import { banNondeterminism } from '../common/globals.ts';
import { Cluster } from './cluster.ts';
import type { Coverage } from './counters.ts';
import { FaultInjector } from './fault-injector.ts';
import {
  requireConvergence,
  requireProgress,
  requireStability,
  leadershipOf,
} from './invariants/convergence.ts';
import { requireExactlyOnce } from './invariants/exactly-once.ts';
import { requireLinearizable } from './invariants/linearizable.ts';
import type { Mutation } from './mutations.ts';
import type { Plan } from './plan.ts';
import type { TraceEvent } from './trace.ts';
import { Violation } from './watch.ts';
import { Workload } from './workload.ts';

/** A run with more events than this is treated as a livelock. */
const EVENTS_MAX = 3_000_000;

/** The number of trace events shown with a failure. */
const SHOWN = 200;

/** The result of a run. */
export interface Report {
  readonly plan: Plan;
  /** The first violation or crash. Null if all invariants held. */
  readonly failure: Failure | null;
  readonly hash: string;
  /** The duration of the run, in virtual milliseconds. */
  readonly ranMs: number;
  readonly events: number;
  readonly coverage: Coverage;
  readonly operations: { readonly ok: number; readonly failed: number; readonly unknown: number };
  /** The number of keys checked for linearizability. */
  readonly keys: number;
  /** The number of keys for which the linearizability search gave up. */
  readonly keysUnknown: number;
  /** True if the cluster could not recover because too few nodes with intact disks remained. */
  readonly unavailable: boolean;
}

/** Why a run ended early. */
export interface Failure {
  /** The id of the violated invariant, such as `I1`, or `crash` if the code under test threw. */
  readonly invariant: string;
  readonly message: string;
  readonly at: number;
  readonly last: readonly TraceEvent[];
}

/** The options of `run`. */
export interface RunOptions {
  readonly mutation?: Mutation | null;
  readonly listener?: (event: TraceEvent) => void;
}

/** Runs a plan. Errors in the code under test are returned in the report, not thrown. */
export function run(plan: Plan, options: RunOptions = {}): Report {
  const ban = banNondeterminism();
  try {
    return new Run(plan, options).go();
  } finally {
    ban.lift();
  }
}

class Run {
  readonly #plan: Plan;
  readonly #cluster: Cluster;
  /** The clients of each group. */
  readonly #workloads: readonly Workload[];
  readonly #injector: FaultInjector;
  #keys = 0;
  #keysUnknown = 0;
  #unavailable = false;

  constructor(plan: Plan, options: RunOptions) {
    const { mutation = null } = options;
    this.#plan = plan;
    this.#cluster = new Cluster({ seed: plan.seed, setup: plan.setup, mutation });
    this.#cluster.eventTrace.listener = options.listener ?? null;
    this.#workloads = this.#cluster.groups.map((group) => new Workload(this.#cluster, group));
    this.#injector = new FaultInjector(this.#cluster);
  }

  go(): Report {
    let failure: Failure | null = null;
    try {
      this.#safety();
      this.#liveness();
      for (const workload of this.#workloads) this.#checkHistory(workload);
    } catch (error) {
      failure = this.#failureOf(error);
    }
    const { eventTrace, events, coverage } = this.#cluster;
    const operations = { ok: 0, failed: 0, unknown: 0 };
    for (const { history } of this.#workloads) {
      operations.ok += history.counts.ok;
      operations.failed += history.counts.failed;
      operations.unknown += history.counts.unknown;
    }
    return {
      plan: this.#plan,
      failure,
      hash: eventTrace.hash,
      ranMs: events.now,
      events: events.count,
      coverage,
      operations,
      keys: this.#keys,
      keysUnknown: this.#keysUnknown,
      unavailable: this.#unavailable,
    };
  }

  #safety(): void {
    const { nodes, setup } = this.#cluster;
    for (const node of nodes) if (node.number < setup.nodes) this.#cluster.boot(node);
    for (const workload of this.#workloads) workload.start();
    this.#injector.schedule(this.#plan.faults);
    this.#until(setup.safetyMs);
  }

  #liveness(): void {
    const { events, setup, groups } = this.#cluster;
    this.#cluster.trace(-1, '**', 'all faults have ended');
    this.#injector.heal();
    // Keep idle groups loaded. Reloading a group can change its leader, and the check below
    // requires a stable leader.
    for (const group of groups) {
      group.staysAwake = true;
      for (const participant of group.participants) participant.stayAwake?.();
    }
    const end = events.now + setup.livenessMs;
    // Keep the clients running: a healthy cluster must serve them without a leader change.
    this.#until(events.now + setup.livenessMs / 4);
    const before = groups.map(leadershipOf);
    this.#until(events.now + setup.livenessMs / 4);
    if (!this.#cluster.hasCorruptDisk) {
      groups.forEach((group, at) => {
        requireStability(group, before[at] ?? null);
      });
    }
    for (const workload of this.#workloads) workload.stop();
    while (events.now < end) {
      this.#until(Math.min(end, events.now + 250));
      if (this.#workloads.every((clients) => requireConvergence(clients, false) === null)) break;
    }
    for (const clients of this.#workloads) {
      if (requireConvergence(clients, true) === 'unavailable') this.#unavailable = true;
      else if (!this.#cluster.hasCorruptDisk) requireProgress(clients, setup.safetyMs);
    }
  }

  #checkHistory({ history, group }: Workload): void {
    const { model, keys, unknown } = requireLinearizable(history, group.globalLog);
    this.#keys += keys;
    this.#keysUnknown += unknown;
    requireExactlyOnce(history, model);
    if (this.#unavailable) return;
    // Use the leader's member list, because a removed node may not know of its removal.
    const members = group.leader()?.watched.core?.config.members ?? [];
    for (const participant of group.participants) {
      const isMember = members.some(({ id }) => id === participant.id);
      if (!participant.node.retired && isMember) group.watch.requireCorrectState(participant);
    }
  }

  #until(time: number): void {
    const { events } = this.#cluster;
    while (events.nextAt <= time) {
      if (!events.step()) return;
      this.#requireCorruptionIsInjected();
      if (events.count > EVENTS_MAX) {
        throw new Violation('I13', `Livelock: more than ${EVENTS_MAX} events in ${events.now} ms`);
      }
    }
    events.now = Math.max(events.now, time);
  }

  /**
   * Fails if a node found corruption that the simulator did not inject. The cluster repairs corrupt
   * nodes automatically, so a bug that corrupts a database would otherwise go unnoticed.
   */
  #requireCorruptionIsInjected(): void {
    if (this.#cluster.coverage.damagesFound === 0 || this.#cluster.hasCorruptDisk) return;
    // An injected disk error, such as a failed sync, can lose data and so explains the corruption.
    if (this.#plan.faults.some(({ kind }) => kind === 'disk-error')) return;
    throw new Violation('I15', 'A node found corruption, although no fault corrupted a disk');
  }

  #failureOf(error: unknown): Failure {
    const { events, eventTrace } = this.#cluster;
    const known = error instanceof Violation ? error.invariant : 'crash';
    const isOurs = error instanceof Violation || error instanceof AssertionError;
    const stack = error instanceof Error ? (error.stack ?? error.message) : String(error);
    const message = isOurs && known !== 'crash' ? error.message : stack;
    return { invariant: known, message, at: events.now, last: eventTrace.last(SHOWN) };
  }
}
