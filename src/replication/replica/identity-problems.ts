/**
 * Signs that a data directory is not the one that the cluster expects. See
 * docs/production/clones.md.
 */

/** For how long each kind is reported after it was last seen. Most recur at each redial. */
const REPORTED_MS = {
  /** Another cluster runs at the address in `subject`. */
  other_cluster: 30_000,
  /** This node is alone in its cluster, and is dialled by another from the address in `subject`. */
  own_cluster: 30_000,
  /** A node of a cluster that this one has replaced runs at the address in `subject`. */
  old_node: 30_000,
  /** The cluster at the address in `subject` was recovered from this one, or from a copy. */
  recovered_elsewhere: 30_000,
  /** The node in `subject` has committed entries that the leader lacks. */
  lost_writes: 30_000,
  /** The node in `subject` has started with an earlier state. That is seen only once. */
  went_back: 3_600_000,
};

/** Peers choose the subjects, so only this many are kept: those that were seen last. */
const PROBLEMS_MAX = 16;

/** One sign, and the node id or peer address that it concerns. */
export interface IdentityProblem {
  readonly kind: keyof typeof REPORTED_MS;
  readonly subject: string;
}

/** The problems that a node has seen lately. All times are those of one monotonic clock. */
export class IdentityProblems {
  #seen: readonly (IdentityProblem & { readonly untilMs: number })[] = [];

  note({ kind, subject }: IdentityProblem, nowMs: number): void {
    const others = this.#seen.filter((one) => one.kind !== kind || one.subject !== subject);
    const untilMs = nowMs + REPORTED_MS[kind];
    this.#seen = [...others, { kind, subject, untilMs }].slice(-PROBLEMS_MAX);
  }

  at(nowMs: number): readonly IdentityProblem[] {
    return this.#seen.filter(({ untilMs }) => nowMs < untilMs);
  }
}
