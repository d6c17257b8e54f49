/** Findings on certificates and the cluster secret. */

import { RENEW_ADVICE, RENEW_MS } from '../../base/net/certificate-renewal.ts';
import { must } from '../../base/pure/assert.ts';
import { type Finding, judge } from './finding.ts';
import { samplesOf } from './metrics.ts';

const ADVICE = `${RENEW_ADVICE}. See quorlite help runbook/QuorliteCertificateExpires.md.`;

/** Checks the credentials that a running node reports in its metrics. */
export function judgeCredentials(metrics: string): readonly Finding[] {
  const samples = samplesOf(metrics, 'certificate_expiry_timestamp_seconds');
  const alike = Map.groupBy(samples, ({ labels, value }) => `${labels['kind']} ${value}`);
  const ends = [...alike.values()].map((same) => {
    const { labels, value } = must(same[0], () => 'A group is empty');
    const kind = labels['kind'] === 'ca' ? 'ca' : 'certificate';
    const ports = same.map((one) => one.labels['port']).join(' and ');
    return judgeEnd(
      `The ${kind === 'ca' ? 'CA' : kind} for ${ports}`,
      kind,
      new Date(1000 * value),
    );
  });
  const changes = samplesOf(metrics, 'cluster_secrets')
    .filter(({ value }) => value > 1)
    .map(({ value }) =>
      judge('secret', `The node accepts ${value} cluster secrets`, [
        true,
        'warning',
        'Remove the old secret once all nodes have the new one. See quorlite help tls.md.',
      ]),
    );
  return [...ends, ...changes];
}

/** Checks that a certificate does not end soon. */
export function judgeEnd(subject: string, kind: keyof typeof RENEW_MS, end: Date): Finding {
  const leftMs = end.getTime() - Date.now();
  return judge(
    'certificate',
    `${subject} ${leftMs < 0 ? 'expired' : 'expires'} on ${end.toISOString()}`,
    [leftMs < 0, 'error', ADVICE],
    [leftMs < RENEW_MS[kind], 'warning', ADVICE],
  );
}
