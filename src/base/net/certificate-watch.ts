import { must } from '../pure/assert.ts';
import type { Logger } from '../pure/logger.ts';
import type { CertificateFigures } from '../pure/node-figures.ts';
import { problemsOf } from '../pure/problems/list.ts';
import type { ProblemReport } from '../pure/problems/problem.ts';
import { SYSTEM_CLOCK } from '../system/system.ts';
import { expiryProblemOf } from './certificate-renewal.ts';
import type { CertificateKind, CredentialStore } from './tls-credentials.ts';

/** When a certificate that a node uses on one of its ports ends. */
export interface CertificateEnd {
  readonly port: string;
  readonly kind: CertificateKind;
  readonly file: string;
  readonly end: Date;
}

/**
 * Lists certificates that end soon or have ended as problems. Open connections outlive a
 * certificate, so nothing else would show its end until a node restarts.
 */
export class CertificateWatch {
  readonly #logger: Logger;
  readonly #stores = new Map<string, CredentialStore>();
  #unwatch = (): void => {};

  constructor(logger: Logger) {
    this.#logger = logger;
  }

  /** The ends of the certificates that new connections use. */
  get ends(): readonly CertificateEnd[] {
    return [...this.#stores].flatMap(([port, { current }]) =>
      current.required.map(({ kind, file, certificate }) => ({
        port,
        kind,
        file,
        end: certificate.validToDate,
      })),
    );
  }

  /** Has one entry for a certificate that several ports use. */
  get figures(): CertificateFigures[] {
    const alike = Map.groupBy(this.ends, ({ kind, file, end }) =>
      [kind, file, end.getTime()].join(),
    );
    return [...alike.values()].map((same) => {
      const { kind, file, end } = must(same[0], () => 'a group is empty');
      const ports = same.map(({ port }) => port).join(' and ');
      const name = `The ${kind === 'ca' ? 'CA' : kind} for ${ports}`;
      return { name, kind, file, end: end.toISOString() };
    });
  }

  /** Adds the certificates of a port, before `start`. Returns `store`. */
  add(port: string, store: CredentialStore): CredentialStore {
    this.#stores.set(port, store);
    return store;
  }

  start(): void {
    const problems = problemsOf(this.#logger);
    const source = (): ProblemReport[] =>
      this.figures.flatMap((one) => expiryProblemOf(one, SYSTEM_CLOCK.calendar()) ?? []);
    this.#unwatch = problems.watch(source);
    problems.replace(source, source());
  }

  stop(): void {
    this.#unwatch();
  }
}
