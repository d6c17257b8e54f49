// Commands use this without `connect`, so that they do not load the rest of the library.

import { SystemRandom } from '../../base/system/system.ts';
import { KeysByDatabase } from '../api/idempotency-keys.ts';
import { HttpPort } from './http-port.ts';
import { Sender, type SenderOptions } from './sender.ts';

interface PortOptions extends Partial<SenderOptions> {
  readonly nodes: readonly string[];
  readonly database?: string;
}

/** The default options of the connections. */
export const SENDER_DEFAULTS: Pick<SenderOptions, 'discover' | 'connectTimeoutMs' | 'socketsMax'> =
  { discover: true, connectTimeoutMs: 2_000, socketsMax: 64 };

/** Creates the low-level HTTP client that `connect` wraps. */
export function portTo(options: PortOptions): HttpPort {
  const sender = new Sender({ ...SENDER_DEFAULTS, ...options });
  const close = (): void => {
    sender.close();
  };
  const keys = new KeysByDatabase(new SystemRandom());
  return new HttpPort(sender, { name: options.database ?? null, close }, keys);
}
