// A node may leave the cluster only when it is no longer a member of any database (M14 in
// docs/regressions.md). The leader checks this in the catalog, which lists all databases. But the
// leader's copy of the catalog may be out of date. Also, a delayed request could create a database
// on the node after the check.
//
// The leader therefore first records in the catalog that the node is leaving. Databases created
// after that do not use the node. The leader then brings its copy of the catalog up to date, so
// that the check covers all databases created earlier.

import { messageOf, QuorliteError } from '../../base/pure/errors.ts';
import type { Incarnation, NodeId } from '../../base/pure/ids.ts';
import type { Logger } from '../../base/pure/logger.ts';
import type { Change } from './ask.ts';
import type { MakingParts } from './making.ts';

/** Timeout for writing to the catalog, or for bringing this node's copy of it up to date. */
const STEP_MS = 10_000;

/**
 * The number of rows kept in the table of departed nodes. A row prevents delayed requests from
 * creating a database on a node that has left. Requests are not delayed for long, so old rows can
 * be deleted.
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
   * Returns true once the departure of node `id` has been written to the catalog and applied to
   * this node's copy of the catalog. Starts that write if necessary.
   */
  isNoted(id: NodeId): boolean {
    this.look();
    const member = this.#parts.node.leaving.find((one) => one.id === id);
    return member !== undefined && this.#stages.get(member.incarnation) === 'noted';
  }

  /** Starts a catalog write for each leaving node whose departure is not recorded yet. */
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
      // Ignore a disk-full error, because otherwise a node with a full disk could never leave. The
      // row's only purpose is to prevent new databases from being created on the leaving node. No
      // database can be created while the disk is full, so it is safe to go on without the row.
      if (!(error instanceof QuorliteError && error.code === 'disk-full')) throw error;
    });
    await catchUp(STEP_MS);
    this.#stages.set(incarnation, 'noted');
  }
}
