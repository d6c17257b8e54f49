/** Repairs one item at a time, and keeps the record of what stays damaged. */

import { messageOf } from '../../base/pure/errors.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import { RetryPauses } from '../../base/pure/polling.ts';
import { problemsOf } from '../../base/pure/problems/list.ts';
import type { ProblemReport } from '../../base/pure/problems/problem.ts';
import { isOperational } from '../../base/system/failures.ts';
import type { Alarm, Scope } from '../../base/system/scope.ts';
import { Serial } from '../../base/system/serial.ts';
import { CLUSTER_GROUP } from '../../replication/host/node-ports.ts';
import type { RemainingDamage, RepairOutcome, ScrubKind } from './kind.ts';
import { damageProblemsOf, type DamageReport } from './report.ts';
import type { StoredSuspicion } from './state-file.ts';

/** How the messages in the node's log begin. */
export const SCRUB_LINES = {
  repaired: 'Repaired damaged or missing files. If this repeats, replace the disk',
  damaged: 'Cannot repair damaged or missing files',
} as const;

/** Further parts of an item are left to the next pass. */
const PARTS_MAX = 10_000;

/** The record of an item names at most so many files. */
const FILES_MAX = 100;

/** Suspicions that arise within this time share an attempt. */
const GATHER_MS = 200;

const PAUSES = { pauseMs: 1000, pauseMsMax: 60_000 };

/** An attempt may download a whole database. So the pause grows to this many times its length. */
const REST_FACTORS = { damaged: 10, lost: 300 };
const REST_MS_MAX = 86_400_000;

/** A wrong suspicion ends at once. If the first attempt takes longer, the copy is not whole. */
const DOUBT_MS = 10_000;

/** After so many failed attempts in a row, which take a minute, a suspicion counts as damage. */
const FAILURES_MAX = 6;

interface Suspicion {
  readonly kind: ScrubKind;
  readonly item: string;
  readonly since: number;
  /** The parts of the running attempt, or those that the last one has left. */
  tried: ReadonlySet<string>;
  readonly fresh: Set<string>;
  damage: DamageReport | null;
  readonly pauses: RetryPauses;
  readonly alarm: Alarm;
}

/** The suspected and the damaged items of a node. */
export class RepairQueue {
  /** How many files this process has repaired. */
  repairs = 0;
  readonly #scope: Scope;
  readonly #onChange: () => Promise<void>;
  readonly #suspicions = new Map<string, Suspicion>();
  readonly #attempts = new Serial();
  readonly #problems = (): ProblemReport[] => this.damage.flatMap(damageProblemsOf);

  /** `onChange` must store `stored`. */
  constructor(scope: Scope, onChange: () => Promise<void>) {
    this.#scope = scope;
    this.#onChange = onChange;
    scope.onStop(problemsOf(scope.logger).watch(this.#problems));
  }

  get damage(): DamageReport[] {
    return [...this.#suspicions.values()].flatMap(({ damage }) => damage ?? []);
  }

  get size(): number {
    return this.#suspicions.size;
  }

  /** Returns how many parts of the present state of each group are damaged or under repair. */
  countByGroup(): Map<GroupId, number> {
    const counts = new Map<GroupId, number>();
    const now = this.#scope.clock.now();
    for (const { kind, item, since, damage, tried, fresh, pauses } of this.#suspicions.values()) {
      const isUnderRepair = pauses.failures === 0 && now >= since + DOUBT_MS && !kind.isOfPast;
      if (damage === null ? !isUnderRepair : damage.isPast) continue;
      const subject = damage ?? kind.describe(item);
      // A dropped volume has no present state. Files of the whole node count for the catalog.
      if (subject.group === null && subject.volume !== undefined) continue;
      const group = subject.group ?? CLUSTER_GROUP;
      counts.set(group, (counts.get(group) ?? 0) + tried.size + fresh.size);
    }
    return counts;
  }

  get stored(): StoredSuspicion[] {
    return [...this.#suspicions.values()].map(({ kind, item, tried, fresh, damage }) => ({
      kind: kind.name,
      item,
      parts: [...tried.union(fresh)],
      damage,
    }));
  }

  /** Takes what an earlier process has stored. */
  resume(kind: ScrubKind, { item, parts, damage }: StoredSuspicion): void {
    const suspicion = this.#suspicionOf(kind, item);
    suspicion.tried = new Set(parts);
    suspicion.damage = damage;
    suspicion.alarm.set(PAUSES.pauseMs);
  }

  /** Asks for a repair. It waits only if the item has too many suspected parts. */
  async suspect(kind: ScrubKind, item: string, part: string): Promise<void> {
    const suspicion = this.#suspicionOf(kind, item);
    const { tried, fresh, alarm } = suspicion;
    if (tried.has(part) || tried.size >= PARTS_MAX) return;
    if (fresh.size === 0) alarm.reset(GATHER_MS);
    fresh.add(part);
    if (tried.size + fresh.size >= PARTS_MAX) await this.#attempt(suspicion);
  }

  /** Makes one attempt at these items now. Returns why a suspicion stays unconfirmed, or null. */
  async attemptNow(which: 'all' | 'unconfirmed'): Promise<string | null> {
    const due = this.#suspicions.values().filter((one) => which === 'all' || one.damage === null);
    const failures = await Promise.all(due.map((one) => this.#attempt(one)));
    return failures.find((failure) => failure !== null) ?? null;
  }

  /** Counts and logs repaired files. */
  onRepaired(subject: string, paths: readonly string[]): void {
    const [first] = paths;
    this.repairs += paths.length;
    if (first !== undefined)
      this.#scope.logger.warn?.(SCRUB_LINES.repaired, { subject, files: paths.length, first });
  }

  #suspicionOf(kind: ScrubKind, item: string): Suspicion {
    const key = keyOf({ kind, item });
    const suspicion: Suspicion = this.#suspicions.get(key) ?? {
      kind,
      item,
      since: this.#scope.clock.now(),
      tried: new Set(),
      fresh: new Set(),
      damage: null,
      pauses: new RetryPauses(PAUSES),
      alarm: this.#scope.alarm(() => this.#scope.spawn(this.#attempt(suspicion))),
    };
    this.#suspicions.set(key, suspicion);
    return suspicion;
  }

  #attempt(suspicion: Suspicion): Promise<string | null> {
    return this.#attempts.run(async () => {
      this.#scope.signal.throwIfAborted();
      const { clock } = this.#scope;
      const { fresh, alarm, damage } = suspicion;
      if (this.#suspicions.get(keyOf(suspicion)) !== suspicion) return null;
      alarm.cancel();
      suspicion.tried = suspicion.tried.union(fresh);
      fresh.clear();
      const startedAt = clock.now();
      const failure = await this.#repair(suspicion);
      if (suspicion.tried.size + fresh.size === 0) this.#suspicions.delete(keyOf(suspicion));
      else alarm.set(nextPauseOf(suspicion, clock.now() - startedAt));
      if (JSON.stringify(damage) !== JSON.stringify(suspicion.damage)) await this.#onChange();
      return failure;
    });
  }

  async #repair(suspicion: Suspicion): Promise<string | null> {
    const { kind, item, tried, pauses } = suspicion;
    const parts = [...tried];
    try {
      this.#onOutcome(suspicion, await kind.repair(item, parts));
      return null;
    } catch (error) {
      this.#scope.expect(error, isOperational);
      if (suspicion.damage !== null) return null;
      const reason = messageOf(error);
      const isPast = kind.isOfPast;
      if (pauses.failures >= FAILURES_MAX)
        this.#onDamage(suspicion, { parts, isLost: false, isPast, files: [], reason });
      return `cannot check ${kind.describe(item).subject}: ${reason}`;
    }
  }

  #onOutcome(suspicion: Suspicion, { repaired, damage }: RepairOutcome): void {
    const { logger } = this.#scope;
    const { subject } = suspicion.kind.describe(suspicion.item);
    this.onRepaired(subject, repaired);
    if (damage !== null) return this.#onDamage(suspicion, damage);
    if (suspicion.damage !== null) logger.info?.('The damage has ended', { subject });
    suspicion.tried = new Set();
    suspicion.damage = null;
    suspicion.pauses.reset();
  }

  #onDamage(suspicion: Suspicion, { parts, ...found }: RemainingDamage): void {
    const { kind, item, damage: earlier } = suspicion;
    const damage = {
      kind: kind.name,
      ...kind.describe(item),
      ...found,
      files: found.files.slice(0, FILES_MAX),
      // A loss does not end because a node that lacks the data has stopped answering.
      isLost: found.isLost || (earlier?.isLost === true && earlier.isPast === found.isPast),
    };
    suspicion.tried = new Set(parts);
    suspicion.damage = damage;
    const problems = problemsOf(this.#scope.logger);
    for (const report of damageProblemsOf(damage)) problems.raise(report, this.#problems);
  }
}

function nextPauseOf({ damage, pauses, tried }: Suspicion, attemptMs: number): number {
  // The attempt has succeeded, and further parts have come meanwhile.
  if (tried.size === 0) return GATHER_MS;
  const factorMax = damage === null ? 0 : REST_FACTORS[damage.isLost ? 'lost' : 'damaged'];
  const restMs = Math.ceil(attemptMs * Math.min(2 ** pauses.failures, factorMax));
  return Math.max(pauses.next(), Math.min(restMs, REST_MS_MAX));
}

function keyOf({ kind, item }: Pick<Suspicion, 'kind' | 'item'>): string {
  return `${kind.name} ${item}`;
}
