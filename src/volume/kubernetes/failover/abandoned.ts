import { isOperational } from '../../../base/system/failures.ts';
import type { Scope } from '../../../base/system/scope.ts';
import type { Catalog } from '../../../cluster/catalog/records.ts';
import type { Attachments } from '../../service/tenures/attachments.ts';

/** How long a controller may take to replace a pod, as when the control plane has failed too. */
const REPLACEMENT_MS = 60_000;

/**
 * Ends the state `lost` of volumes that no pod wants, as after a workload was removed while its
 * machine was down. Holding a volume once does that, and also shuts the lost holder out.
 */
export class AbandonedVolumes {
  readonly #attachments: Pick<Attachments, 'attach'>;
  readonly #scope: Scope;
  /** When each volume that is lost and has no pod is to be freed. */
  #dueAt = new Map<string, number>();
  #isFreeing = false;

  constructor(attachments: Pick<Attachments, 'attach'>, scope: Scope) {
    this.#attachments = attachments;
    this.#scope = scope;
  }

  /** Call it in each round, with the volumes that have no pod. It frees one at a time. */
  follow({ volumeTenures }: Catalog, podless: readonly string[]): void {
    const now = this.#scope.clock.now();
    const earlier = this.#dueAt;
    const lost = podless.filter((volume) => volumeTenures.get(volume)?.isLost === true);
    this.#dueAt = new Map(lost.map((name) => [name, earlier.get(name) ?? now + REPLACEMENT_MS]));
    const [volume] = [...this.#dueAt].find(([, dueAt]) => dueAt <= now) ?? [];
    if (volume === undefined || this.#isFreeing) return;
    this.#dueAt.delete(volume);
    this.#scope.spawn(this.#free(volume).catch(this.#scope.tolerate(isOperational)));
  }

  async #free(volume: string): Promise<void> {
    const { logger, signal } = this.#scope;
    this.#isFreeing = true;
    try {
      const attachment = await this.#attachments.attach(volume, { signal });
      await attachment.release();
      logger.info?.('Freed a volume whose holder was lost, because no pod wants it', { volume });
    } finally {
      this.#isFreeing = false;
    }
  }
}
