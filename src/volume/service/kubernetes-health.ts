import type { KubernetesProblem } from '../../base/pure/application-report.ts';
import type { Logger } from '../../base/pure/logger.ts';

/** What the CSI driver of this node reports in the log, `/status`, `/metrics` and `/readyz`. */
export class KubernetesHealth {
  /** Why Kubernetes must not stop the next node of a rollout yet, or null. */
  unready: string | null = null;
  readonly #logger: Logger;
  readonly #problems = new Map<string, KubernetesProblem>();

  constructor(logger: Logger) {
    this.#logger = logger;
  }

  get problems(): readonly KubernetesProblem[] {
    return [...this.#problems.values()];
  }

  /** The lines for `/readyz`. */
  get readiness(): readonly { readonly line: string; readonly fails: boolean }[] {
    if (this.unready === null) return [];
    return [{ line: `[+]kubernetes not ready: ${this.unready}`, fails: true }];
  }

  /** Reports the problem of one part of the driver, or its end. A new remedy is logged again. */
  set(part: string, problem: KubernetesProblem | null): void {
    const known = this.#problems.get(part);
    if (problem === null) this.#problems.delete(part);
    else this.#problems.set(part, problem);
    if (problem?.remedy === known?.remedy) return;
    if (problem === null) this.#logger.info?.('A problem of the CSI driver has ended', { part });
    else this.#logger.error?.('The CSI driver has a problem', { part, ...problem });
  }
}
