import type { Surveyed } from '../../replication/host/groups/survey.ts';
import { type Cohort, cohortsIn } from '../catalog/placement/cohorts.ts';
import { idsIn } from '../catalog/placement/placement.ts';
import type { Parts } from '../control/parts.ts';

/** How often the writer asks the other nodes where their logs end. */
const SURVEY_MS = 500;

/** Lets the writer of the archive notice writes to databases of which it has no copy. */
export class TeamWatch {
  /** Since when some database has had no majority that answers, or Infinity. */
  blindSince: number = Infinity;
  readonly #parts: Parts;
  #hasSurveyed = false;
  #surveyAt = 0;

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  /** Starts a survey if one is due. Only the first is waited for, since a node may hang. */
  async look(): Promise<void> {
    const { agent, clock } = this.#parts;
    if (agent.catalog.cohorts.size === 0) this.blindSince = Infinity;
    if (agent.catalog.cohorts.size === 0 || clock.now() < this.#surveyAt) return;
    this.#surveyAt = clock.now() + SURVEY_MS;
    const surveyed = this.#survey();
    if (!this.#hasSurveyed) await surveyed;
    this.#hasSurveyed = true;
  }

  async #survey(): Promise<void> {
    const { agent, node, clock } = this.#parts;
    const startedAt = clock.now();
    const { silent } = await new Promise<Surveyed>((done) => node.host.groups.repairs.survey(done));
    const isHidden = ({ sample: { placement } }: Cohort): boolean => {
      const ids = idsIn(placement?.nodes ?? [], node.members);
      return placement !== null && 2 * ids.filter((id) => !silent.has(id)).length <= ids.length;
    };
    const isBlind = cohortsIn(agent.catalog).some(isHidden);
    this.blindSince = isBlind ? Math.min(this.blindSince, startedAt) : Infinity;
  }
}
