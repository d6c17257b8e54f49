import type { CertificateEnd } from '../../base/net/certificate-watch.ts';
import type { Exposition } from './exposition.ts';

/** Writes the metrics of the node's certificates, and the number of its cluster secrets. */
export function writeCredentialMetrics(
  out: Exposition,
  ends: readonly CertificateEnd[],
  secrets: number,
): void {
  out.write(
    'quorlite_certificate_expiry_timestamp_seconds',
    ends.map(({ port, kind, end }) => [{ port, kind }, end.getTime() / 1000] as const),
  );
  out.write('quorlite_cluster_secrets', secrets);
}
