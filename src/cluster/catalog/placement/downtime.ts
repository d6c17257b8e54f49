import type { Incarnation } from '../../../base/pure/ids.ts';

/** From this many absences on, their times add up. A restart after an outage is only the second. */
const ABSENCES_MIN = 3;

/** What is known of a node since it was last present for a whole limit. */
interface Episode {
  isPresent: boolean;
  /** How long the node has been in that state. */
  stateMs: number;
  absences: number;
  absentMs: number;
}

/** Decides which nodes to replace: those that stay absent, and those that keep failing. */
export class Downtime {
  readonly #limitMs: number;
  readonly #episodes = new Map<Incarnation, Episode>();

  constructor(limitMs: number) {
    this.#limitMs = limitMs;
  }

  /** Notes whether each member is present, `elapsedMs` after the previous call. */
  note(members: ReadonlyMap<Incarnation, boolean>, elapsedMs: number): void {
    for (const node of this.#episodes.keys()) if (!members.has(node)) this.#episodes.delete(node);
    for (const [node, isPresent] of members) {
      const episode = this.#episodes.get(node);
      if (episode === undefined) {
        if (!isPresent)
          this.#episodes.set(node, { isPresent, stateMs: 0, absences: 1, absentMs: 0 });
        continue;
      }
      if (!episode.isPresent) episode.absentMs += elapsedMs;
      if (episode.isPresent && !isPresent) episode.absences++;
      episode.stateMs = episode.isPresent === isPresent ? episode.stateMs + elapsedMs : 0;
      episode.isPresent = isPresent;
      if (isPresent && episode.stateMs >= this.#limitMs) this.#episodes.delete(node);
    }
  }

  /** Whether others should take the place of a node, which `isPresent` at this moment or not. */
  isLost(node: Incarnation, isPresent: boolean): boolean {
    const episode = this.#episodes.get(node);
    if (episode === undefined) return false;
    if (episode.absences >= ABSENCES_MIN) return episode.absentMs >= this.#limitMs;
    return !isPresent && !episode.isPresent && episode.stateMs >= this.#limitMs;
  }
}
