import { QuorliteError } from '../../../base/pure/errors.ts';
import { abortable } from '../../../base/system/abortable.ts';
import { isOperational } from '../../../base/system/failures.ts';
import type { Scope } from '../../../base/system/scope.ts';
import { whenAborted } from '../../../base/system/waiting.ts';
import { resign } from '../../../cluster/catalog/tenures.ts';
import { claimVolume } from '../../../cluster/catalog/volume-tenures.ts';
import { CutOffTimer } from '../../../cluster/control/cut-off.ts';
import { STEP_MS } from '../../../cluster/control/parts.ts';
import { Tenure } from '../../../cluster/control/tenure.ts';
import { RESIGN_MS, type Watch } from '../../../cluster/control/watch.ts';
import type { VolumeParts } from '../../tables/group.ts';
import { hasHangingDisk, isLeaving } from './refusals.ts';

/** What a claim needs. */
export type ClaimParts = VolumeParts & { readonly watch: Watch };

/** Which tenure to claim, and how long to keep it without a majority. */
export interface ClaimOptions {
  readonly volume: string;
  /** The tenure before it. */
  readonly seen: number;
  readonly cutOffMs: number | null;
}

/** The node has given a volume up, because the cluster may have given it to another. */
class CutOff extends QuorliteError {}

/** One request of this node for a volume's next tenure, and that tenure until it is given up. */
export class VolumeClaim {
  /** Stopping it gives the volume up. */
  readonly scope: Scope;
  /** Resolves when this node has given the volume up. Never rejects. */
  readonly released: Promise<void>;
  readonly #parts: ClaimParts;
  readonly #options: ClaimOptions;
  readonly #request: Promise<Tenure | null>;
  #tenure: Tenure | null = null;
  readonly #cutOff: CutOffTimer;

  /** Sends the request. A node may have one claim of a volume at a time. */
  constructor(parts: ClaimParts, options: ClaimOptions) {
    this.#parts = parts;
    this.#options = options;
    this.#cutOff = new CutOffTimer(parts, options.cutOffMs);
    this.scope = parts.scope.child();
    parts.watch.claimed.add(options.volume);
    this.#request = this.#send();
    this.released = this.#releaseAtEnd();
  }

  /** Returns null if another tenure was first. */
  tenure(): Promise<Tenure | null> {
    return abortable(() => this.#request, this.scope.signal);
  }

  /** Call it regularly: the leaders and the disk change without the catalog. */
  look(): void {
    const { catalog } = this.#parts;
    const hangs = hasHangingDisk(this.#parts);
    if (this.#cutOff.checkExpired(catalog.leader() !== null && !hangs)) {
      const reason = hangs ? 'the disk of its node hangs' : 'its node has lost the majority';
      this.scope.stop(new CutOff('no-leader', reason));
    }
    if (isLeaving(this.#parts))
      this.scope.stop(new QuorliteError('not-member', 'its node is leaving the cluster'));
    if (!this.scope.isStopped) this.#tenure?.lead();
  }

  async #send(): Promise<Tenure | null> {
    const { node, table } = this.#parts;
    const { volume, seen } = this.#options;
    const [row] = (await table.change(claimVolume(volume, node.id, seen), STEP_MS)).rows;
    if (row !== undefined) this.#tenure = new Tenure(this.#parts, Number(row['term']), volume);
    return this.#tenure;
  }

  /**
   * The catalog's leader vacates a tenure that this node has not resigned, and notes it as lost.
   */
  async #releaseAtEnd(): Promise<void> {
    const { agent, node, scope, table, watch } = this.#parts;
    const tenure = await this.#request.catch(scope.tolerate(isOperational));
    await whenAborted(this.scope.signal);
    if (tenure !== null && !scope.isStopped && !(this.scope.signal.reason instanceof CutOff)) {
      const resigning = table.change(resign(tenure, node.id), RESIGN_MS);
      if (await scope.succeeds(resigning, isOperational))
        await agent.until((catalog) => tenure.isOver(catalog), RESIGN_MS);
    }
    watch.claimed.delete(this.#options.volume);
  }
}
