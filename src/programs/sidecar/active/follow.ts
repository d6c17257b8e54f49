import { foldName } from '../../../base/pure/text.ts';
import type { SidecarTenure } from '../cluster/tenures.ts';
import type { AppFile } from '../file/app-file.ts';
import type { Outbox } from '../rows/outbox.ts';
import { type Policy, Reconciliation } from '../schema/reconcile.ts';
import type { Revision } from '../schema/revision.ts';
import { loadTracked, type Tracked } from '../schema/tracked.ts';
import { Withdrawal } from './withdraw.ts';

/** What a standby compares. */
export interface Comparison {
  readonly revisions: readonly Revision[];
  readonly policy: Policy;
  /** The slots of the tables that may have writes which no trigger has logged. */
  readonly unscanned: Iterable<number>;
}

/** Keeps the schema of a standby equal to the cluster's. */
export class Follower {
  /** How far the cluster has the changes of this file's own tenure. */
  sent: SidecarTenure | null = null;
  readonly #file: AppFile;
  readonly #outbox: Outbox;
  /** The number of revisions with which objects were last made anew. A second try cannot help. */
  #replacedAt = 0;

  constructor(file: AppFile, outbox: Outbox) {
    this.#file = file;
    this.#outbox = outbox;
  }

  /**
   * Withdraws the file's own changes, and applies the cluster's revisions. An object that cannot be
   * altered is made anew. Needs the write lock.
   */
  reconcile({ revisions, policy, unscanned }: Comparison): Reconciliation {
    const file = this.#file;
    // A withdrawal ends the tenure and empties the log. Later entries reuse ids that were sent.
    const sent = file.get('tenure')?.term === this.sent?.term ? this.sent : null;
    const withdrawal = new Withdrawal(file, { revisions, patterns: policy, sent });
    withdrawal.run(this.#outbox, unscanned);
    for (;;) {
      file.reloadSchema();
      const reconciliation = new Reconciliation(file, revisions, policy);
      const proposals = reconciliation.run();
      const misfits = misfitsOf(loadTracked(file), proposals);
      if (misfits.length === 0 || this.#replacedAt === revisions.length) return reconciliation;
      this.#replacedAt = revisions.length;
      withdrawal.drop(misfits);
    }
  }
}

/** Returns the objects that differ from the cluster's, with all others of their tables. */
function misfitsOf(all: readonly Tracked[], proposals: readonly Revision[]): readonly Tracked[] {
  const stopped = all.filter((one) => one.stopped !== null).map(({ object }) => object);
  const names = new Set([...stopped, ...proposals].map(({ table }) => foldName(table)));
  return all.filter(({ object }) => names.has(foldName(object.table)));
}
