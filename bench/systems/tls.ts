import { getCACertificates, setDefaultCACertificates } from 'node:tls';

import { Authority, CertificateFolder } from '../../src/base/net/certificates.suite.ts';
import type { BenchCertificate } from './quorlite.ts';

/**
 * Creates one certificate that all nodes share, and makes this process trust it. The certificate
 * files are removed when `resources` is disposed.
 */
export function makeCertificate(resources: AsyncDisposableStack): BenchCertificate {
  const folder = resources.use(new CertificateFolder());
  const authority = new Authority('benchmark');
  const issued = authority.issue({ commonName: 'node', names: ['127.0.0.1'] });
  setDefaultCACertificates([...getCACertificates(), authority.cert]);
  const ca = folder.write('ca.crt', authority.cert);
  return { files: { ...folder.pair('node', issued), ca }, authority: authority.cert };
}
