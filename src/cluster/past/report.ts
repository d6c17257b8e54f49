import type { GroupId } from '../../base/pure/ids.ts';
import { OVERDUE_MS, type WorkSource, type WorkState } from '../background/reports.ts';
import type { Parts } from '../control/parts.ts';
import { recordIn } from './history-nodes.ts';
import type { UnkeptNotice } from './messages.ts';

/** Nothing brings back a part that no node could keep, so its report ends after this time. */
const UNKEPT_MS = 3_600_000;

/** Work on the past of a group that has not succeeded yet. */
export interface PendingPast {
  readonly group: GroupId;
  /** On the monotonic clock. */
  readonly dueSince: number;
  /** Why the last attempt has not sufficed. Null during the first. */
  reason: string | null;
}

/** Shows the operator which databases do not have their past where it belongs. */
export class PastReport implements WorkSource {
  readonly overdueMs: number = OVERDUE_MS;
  readonly #parts: Parts;
  readonly #pending: () => readonly PendingPast[];
  readonly #unkept = new Map<GroupId, PendingPast>();

  constructor(parts: Parts, pending: () => readonly PendingPast[]) {
    this.#parts = parts;
    this.#pending = pending;
  }

  onUnkept({ group, giver, reason }: UnkeptNotice): void {
    const text = `no node could take over a part of its history from ${giver} (${reason})`;
    this.#unkept.set(group, { group, dueSince: this.#parts.clock.now(), reason: text });
    this.#parts.node.history.noteCut(group, 'move');
  }

  /** Returns the oldest work of each database. */
  states(): Iterable<WorkState> {
    const { agent, clock } = this.#parts;
    for (const { group, dueSince } of this.#unkept.values())
      if (clock.now() > dueSince + UNKEPT_MS) this.#unkept.delete(group);
    const all = [...this.#unkept.values(), ...this.#pending()];
    const states = new Map<string, WorkState>();
    for (const { group, dueSince, reason } of all.sort((a, b) => a.dueSince - b.dueSince)) {
      const database = recordIn(agent.catalog, group)?.name ?? null;
      if (database === null || states.has(database)) continue;
      const error = reason ?? 'the transfer between the nodes has not ended';
      states.set(database, { database, succeededAt: null, dueSince, error });
    }
    return states.values();
  }
}
