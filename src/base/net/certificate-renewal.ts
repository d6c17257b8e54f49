/** When to renew certificates. The console uses this, so it may load no module of Node. */

import type { CertificateFigures } from '../pure/node-figures.ts';
import type { ProblemReport } from '../pure/problems/problem.ts';

const DAY_MS = 86_400_000;

/** How long before its end a certificate is reported. A new CA must also reach all clients. */
export const RENEW_MS: Readonly<Record<CertificateFigures['kind'], number>> = {
  certificate: 14 * DAY_MS,
  ca: 60 * DAY_MS,
};

/** Says when a valid certificate ends. */
export function expiryText({ name, end }: CertificateFigures): string {
  return `${name} expires on ${end}`;
}

/** Returns null unless the certificate ends soon. The message changes daily, and is logged anew. */
export function expiryProblemOf(figures: CertificateFigures, nowMs: number): ProblemReport | null {
  const { name, file, kind, end } = figures;
  const leftMs = Date.parse(end) - nowMs;
  if (leftMs >= RENEW_MS[kind]) return null;
  const about = { subject: `${file} ${end}`, fields: { file, end } };
  if (leftMs < 0)
    return { kind: 'certificate-expired', ...about, message: `${name} expired on ${end}` };
  const message = `${expiryText(figures)}, within ${Math.ceil(leftMs / DAY_MS)} day(s)`;
  return { kind: 'certificate-expiring', ...about, message };
}
