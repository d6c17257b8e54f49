// Not imported by name, so that an older Node gets as far as `checkNodeVersion`.
import nodeTls, { type SecureContext } from 'node:tls';

/**
 * Returns the certificate authorities for outside services: Node's, those of `NODE_EXTRA_CA_CERTS`,
 * and the operating system's. rqlite trusts the system's, so its configurations may rely on them.
 */
export function knownAuthorities(): string[] {
  return [
    ...new Set([...nodeTls.getCACertificates('default'), ...nodeTls.getCACertificates('system')]),
  ];
}

let known: SecureContext | null = null;

/** Returns a shared context that trusts `knownAuthorities`, which take a while to parse. */
export function knownContext(): SecureContext {
  return (known ??= nodeTls.createSecureContext({ ca: knownAuthorities() }));
}
