// A node may leave the cluster only when no database has it as a member (M14). The groups of the
// leader do not show that by themselves: it reads the catalog some time after a change, and a
// request to create a database can arrive late, with founders that were chosen before.
//
// So the leader notes the departure in the catalog, and then reads the catalog. It knows every
// database that was created before the note, and no later one has the node as a founder.

import { messageOf, QuorliteError } from '../base/errors.ts';
import type { Incarnation, NodeId } from '../base/ids.ts';
import type { Logger } from '../base/logger.ts';
import type { Change } from './ask.ts';
import type { MakingParts } from './making.ts';

/** To change the catalog, or to catch up with it. */
const STEP_MS = 10_000;

/** Notes that are kept. One is needed only while a request that is older can still arrive. */
const NOTES_MAX = 1000;

const PRUNE = `DELETE FROM departures WHERE id <= (SELECT max(id) FROM departures) - ${NOTES_MAX}`;

/** The founders in ?3 without those that leave; all of them if none stays, as in `foundersIn`. */
export const STAYING_FOUNDERS = `(
  SELECT iif(count(*) = 0, ?3, json_group_array(json(value))) FROM json_each(?3)
  WHERE value ->> 'incarnation' NOT IN (SELECT incarnation FROM departures))`;

/** Notes in the catalog which nodes leave. For the leader of the cluster. */
export class Departures {
  readonly #parts: MakingParts;
  readonly #logger: Logger;
  readonly #stages = new Map<Incarnation, 'noting' | 'noted'>();

  constructor(parts: MakingParts, logger: Logger) {
    this.#parts = parts;
    this.#logger = logger;
  }

  /** Whether this node knows every database that `id` founds. If not, it starts to find out. */
  isNoted(id: NodeId): boolean {
    this.look();
    const member = this.#parts.node.leaving.find((one) => one.id === id);
    return member !== undefined && this.#stages.get(member.incarnation) === 'noted';
  }

  /** Starts to note new departures, and those whose note has failed. */
  look(): void {
    const leaving = new Set(this.#parts.node.leaving.map(({ incarnation }) => incarnation));
    for (const known of this.#stages.keys()) if (!leaving.has(known)) this.#stages.delete(known);
    for (const incarnation of leaving) {
      if (this.#stages.has(incarnation)) continue;
      this.#stages.set(incarnation, 'noting');
      this.#note(incarnation).catch((error: unknown) => {
        this.#stages.delete(incarnation);
        this.#logger.warn?.('Cannot note that a node leaves', { reason: messageOf(error) });
      });
    }
  }

  async #note(incarnation: Incarnation): Promise<void> {
    const { table, catchUp } = this.#parts;
    const note: Change = ['INSERT INTO departures(incarnation) VALUES (?)', incarnation];
    await table.change([note, [PRUNE]], STEP_MS).catch((error: unknown) => {
      // A cluster with full disks creates no databases, and must be able to replace its nodes.
      if (!(error instanceof QuorliteError && error.code === 'disk-full')) throw error;
    });
    await catchUp(STEP_MS);
    this.#stages.set(incarnation, 'noted');
  }
}
