import { option, optional, type OptionTable } from '../../options/table.ts';
import {
  count,
  duration,
  filePath,
  flag,
  oneOf,
  text,
  textList,
  userName,
  type UserName,
} from '../../options/value.ts';

/** The flags of rqlite's shell; paths are absolute, durations milliseconds. */
export interface RqliteOptions {
  readonly alternatives: readonly string[];
  readonly scheme: 'http' | 'https' | null;
  readonly host: string | null;
  readonly port: number | null;
  readonly prefix: string;
  readonly insecure: boolean;
  readonly caCert: string | null;
  readonly clientCert: string | null;
  readonly clientKey: string | null;
  readonly user: UserName | null;
  readonly version: boolean;
  readonly httpTimeout: number;
}

/** Option definitions for `rqlite`. */
export const rqliteOptions: OptionTable<RqliteOptions> = {
  alternatives: option(textList('host:port'), {
    short: 'a',
    about: 'other nodes to try if the node at --host does not respond',
    default: '',
  }),
  scheme: optional(oneOf(['http', 'https']), { short: 's', about: 'URL scheme (default: http)' }),
  host: optional(text('name'), { short: 'H', about: 'host of the node (default: 127.0.0.1)' }),
  port: optional(count({ min: 1, max: 65_535 }), {
    short: 'p',
    about: 'port of the node (default: 4001)',
  }),
  prefix: option(text('path'), {
    short: 'P',
    about: 'URL path prefix of the HTTP API',
    default: '/',
  }),
  insecure: option(flag(), {
    short: 'i',
    about: 'do not verify the certificates of the nodes',
    default: 'false',
  }),
  caCert: optional(filePath('file'), {
    short: 'c',
    about: 'PEM file with the CA certificate used to verify the nodes',
  }),
  clientCert: optional(filePath('file'), {
    short: 'd',
    about: 'PEM file with the client certificate',
  }),
  clientKey: optional(filePath('file'), { short: 'k', about: 'PEM file with the client key' }),
  user: optional(userName(), { short: 'u', about: 'user to log in as' }),
  version: option(flag(), { short: 'v', about: 'print the version', default: 'false' }),
  httpTimeout: option(duration({ min: '1ms', max: '1h' }), {
    short: 't',
    about: 'request timeout',
    default: '30s',
  }),
};
