import { QuorliteError } from '../../../base/pure/errors.ts';
import type { RqliteOptions } from './options.ts';

/** The address of the first node to connect to. */
export interface NodeAddress {
  readonly scheme: string;
  /** The host and port, as `host:port`. */
  readonly host: string;
}

/**
 * Returns the node address from the flags or, if none is given, from `RQLITE_HOST`. The scheme and
 * the port are optional in that variable.
 *
 * @throws {QuorliteError} `configuration` when the variable cannot be used
 */
export function addressOf(
  { scheme, host, port }: Pick<RqliteOptions, 'scheme' | 'host' | 'port'>,
  variable: string | undefined,
): NodeAddress {
  const isNamed = scheme !== null || host !== null || port !== null;
  const given = isNamed || !variable ? null : parse(variable);
  if (given !== null) return given;
  const name = host ?? '127.0.0.1';
  const quoted = name.includes(':') && !name.startsWith('[') ? `[${name}]` : name;
  return { scheme: scheme ?? 'http', host: `${quoted}:${port ?? 4001}` };
}

function parse(variable: string): NodeAddress {
  const parts = /^(?:(https?):)?(?:\/\/)?(\[[^\]]+\]|[^/:@]+)(?::(\d+))?\/?$/.exec(variable);
  if (parts === null) {
    const text = 'Cannot use the variable RQLITE_HOST: it must be like http://host:port';
    throw new QuorliteError('configuration', text);
  }
  const [, scheme = 'http', host, port = '4001'] = parts;
  return { scheme, host: `${host}:${port}` };
}
