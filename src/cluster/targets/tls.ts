import { type ConnectionOptions, createSecureContext } from 'node:tls';

import { knownAuthorities, knownContext } from '../../base/net/authorities.ts';
import { readPemFile } from '../../base/system/settings-file.ts';
import type { SinkSettings } from '../../sqlite/request/sink-settings.ts';

/** Reads a sink's certificates, and returns the options for its TLS connections. */
export function tlsOf(sink: SinkSettings): ConnectionOptions {
  const { caFile, certFile, keyFile, serverName, insecure } = sink;
  const read = (file: string): string | undefined => (file === '' ? undefined : readPemFile(file));
  const [ca, cert, key] = [caFile, certFile, keyFile || certFile].map(read);
  const isPlain = ca === undefined && cert === undefined;
  return {
    secureContext: isPlain
      ? knownContext()
      : createSecureContext({ ca: ca ?? knownAuthorities(), cert, key }),
    rejectUnauthorized: !insecure,
    ...(serverName === '' ? {} : { servername: serverName }),
  };
}
