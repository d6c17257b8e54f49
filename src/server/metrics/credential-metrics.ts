import type { CertificateEnd } from '../../base/net/certificate-watch.ts';
import type { Exposition } from './exposition.ts';

/** Writes the metrics of the node's certificates, and the number of its cluster secrets. */
export function writeCredentialMetrics(
  out: Exposition,
  ends: readonly CertificateEnd[],
  secrets: number,
): void {
  out.gauge(
    'quorlite_certificate_expiry_timestamp_seconds',
    'When a certificate in use ends, by port and by kind: certificate, ca.',
    ends.map(({ port, kind, end }) => [{ port, kind }, end.getTime() / 1000] as const),
  );
  out.gauge('quorlite_cluster_secrets', 'Cluster secrets that this node accepts.', secrets);
}
