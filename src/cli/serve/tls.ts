import type { PeerTlsSettings, ServerTlsSettings } from '../../base/net/tls-settings.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { ServeOptions } from './options.ts';

interface Pair {
  readonly cert: string | null;
  readonly key: string | null;
}

/** Returns the TLS settings for client connections, or null if they do not use TLS. */
export function httpTlsOf(options: ServeOptions): ServerTlsSettings | null {
  return withPair(
    'http',
    { cert: options.httpCert, key: options.httpKey },
    {
      ca: options.httpCa,
      verifyClient: options.httpVerifyClient,
      verifyCommonName: options.httpVerifyCommonName,
    },
  );
}

/** Returns the TLS settings for connections between nodes, or null if they do not use TLS. */
export function peerTlsOf(options: ServeOptions): PeerTlsSettings | null {
  return withPair(
    'peer',
    { cert: options.peerCert, key: options.peerKey },
    {
      ca: options.peerCa,
      verifyClient: options.peerVerifyClient,
      verifyCommonName: options.peerVerifyCommonName,
      verifyName: options.peerVerifyName,
      noVerify: options.peerNoVerify,
    },
  );
}

/**
 * Merges `cert` and `key` with the TLS options in `rest`. Returns null if no TLS option is set.
 *
 * @throws {QuorliteError} `configuration` if the certificate or its key is missing
 */
function withPair<T extends Readonly<Record<string, string | boolean | null>>>(
  kind: 'http' | 'peer',
  { cert, key }: Pair,
  rest: T,
): (T & { readonly cert: string; readonly key: string }) | null {
  if (cert !== null && key !== null) return { cert, key, ...rest };
  const given = [cert, key, ...Object.values(rest)];
  if (given.every((value) => value === null || value === false)) return null;
  const flags = `--${kind}-cert and --${kind}-key`;
  const text = `Cannot use TLS: both a certificate and its key are required (${flags})`;
  throw new QuorliteError('configuration', text);
}
