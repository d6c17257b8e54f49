import type { Timer } from '../../base/pure/clock.ts';
import type { Scope } from '../../base/system/scope.ts';
import { HOST_NAME_REPORTS_MAX } from '../core/host-names.ts';
import type { NameEvent, Notice } from '../core/protocol.ts';

/** A name that goes sooner was a test or a temporary file, as MariaDB's `HOST.lower-test` is. */
const LASTING_MS = 5000;

/** Passes notices on, and makes one for each name with the host name that lasts. */
export class LastingNames {
  readonly #scope: Scope;
  readonly #report: (notice: Notice) => void;
  readonly #young = new Map<string, Timer>();
  readonly #reported = new Set<string>();

  constructor(scope: Scope, report: (notice: Notice) => void) {
    this.#scope = scope;
    this.#report = report;
    // These names outlast the tenure.
    scope.onStop(() => {
      for (const path of this.#young.keys()) this.#reportName(path);
    });
  }

  take({ path, subject }: Notice | NameEvent): void {
    if (subject === 'host name') return this.#reportName(path);
    if (subject !== 'host name made' && subject !== 'host name gone')
      return this.#report({ path, subject });
    this.#young.get(path)?.cancel();
    if (subject === 'host name gone') this.#young.delete(path);
    else
      this.#young.set(
        path,
        this.#scope.after(LASTING_MS, () => this.#reportName(path)),
      );
  }

  #reportName(path: string): void {
    if (this.#reported.has(path) || this.#reported.size === HOST_NAME_REPORTS_MAX) return;
    this.#reported.add(path);
    this.#report({ path, subject: 'host name' });
  }
}
