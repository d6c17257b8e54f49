// A node may leave the cluster only when no database has it as a member (M14). It is not enough for
// the leader to check the databases that it knows. Its view of the catalog may lag, and a delayed
// request can still create a database with the node as an initial member. So the leader first
// records the departure in the catalog, and then reads the catalog. The read shows every database
// created before that record, and databases created after it exclude the node.

import { messageOf, QuorliteError } from '../base/errors.ts';
import type { Incarnation, NodeId } from '../base/ids.ts';
import type { Logger } from '../base/logger.ts';
import type { Change } from './ask.ts';
import type { MakingParts } from './making.ts';

/** Timeout for changing the catalog or catching up with it. */
const STEP_MS = 10_000;

/**
 * The number of rows kept in the table of departed nodes. Old rows can be deleted, because a row
 * matters only while requests that were sent before the node left can still arrive.
 */
const NOTES_MAX = 1000;

const PRUNE = `DELETE FROM departures WHERE id <= (SELECT max(id) FROM departures) - ${NOTES_MAX}`;

/**
 * SQL that removes departing nodes from the member list in parameter ?3, unless that would leave
 * the list empty.
 */
export const STAYING_FOUNDERS = `(
  SELECT iif(count(*) = 0, ?3, json_group_array(json(value))) FROM json_each(?3)
  WHERE value ->> 'incarnation' NOT IN (SELECT incarnation FROM departures))`;

/** Records departing nodes in the catalog. Active only on the cluster leader. */
export class Departures {
  readonly #parts: MakingParts;
  readonly #logger: Logger;
  readonly #stages = new Map<Incarnation, 'noting' | 'noted'>();

  constructor(parts: MakingParts, logger: Logger) {
    this.#parts = parts;
    this.#logger = logger;
  }

  /**
   * Whether the catalog records that node `id` is leaving, and this node has caught up with the
   * catalog since then. If not, starts recording the departure.
   */
  isNoted(id: NodeId): boolean {
    this.look();
    const member = this.#parts.node.leaving.find((one) => one.id === id);
    return member !== undefined && this.#stages.get(member.incarnation) === 'noted';
  }

  /** Starts recording new departures, and retries failed attempts. */
  look(): void {
    const leaving = new Set(this.#parts.node.leaving.map(({ incarnation }) => incarnation));
    for (const known of this.#stages.keys()) if (!leaving.has(known)) this.#stages.delete(known);
    for (const incarnation of leaving) {
      if (this.#stages.has(incarnation)) continue;
      this.#stages.set(incarnation, 'noting');
      this.#note(incarnation).catch((error: unknown) => {
        this.#stages.delete(incarnation);
        this.#logger.warn?.('Cannot record that a node is leaving', { reason: messageOf(error) });
      });
    }
  }

  async #note(incarnation: Incarnation): Promise<void> {
    const { table, catchUp } = this.#parts;
    const note: Change = ['INSERT INTO departures(incarnation) VALUES (?)', incarnation];
    await table.change([note, [PRUNE]], STEP_MS).catch((error: unknown) => {
      // Continue without the record if the disk is full, so that a full node can still be replaced.
      // The record only matters for new databases, and none can be created on a full disk.
      if (!(error instanceof QuorliteError && error.code === 'disk-full')) throw error;
    });
    await catchUp(STEP_MS);
    this.#stages.set(incarnation, 'noted');
  }
}
