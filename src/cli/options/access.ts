import { option, optional, type OptionTable, shared } from './table.ts';
import { filePath, flag, secret, text, userName, type UserName } from './value.ts';

const group = 'Connection:';

/** The nodes to connect to, with credentials and TLS options. Paths are absolute. */
export interface AccessOptions {
  /** Comma-separated node URLs; null means the default address. */
  readonly url: string | null;
  readonly ca: string | null;
  readonly cert: string | null;
  readonly key: string | null;
  readonly insecure: boolean;
  readonly token: string | null;
  readonly user: UserName | null;
}

/** Options shared by all commands that connect to nodes. */
export const accessOptions: OptionTable<AccessOptions> = {
  url: shared(
    optional(text('url'), {
      group,
      about: 'comma-separated node URLs (default: http://127.0.0.1:4001)',
    }),
  ),
  ca: shared(
    optional(filePath('file'), {
      group,
      about: 'PEM file with the CA certificate used to verify the nodes',
    }),
  ),
  cert: shared(
    optional(filePath('file'), { group, about: 'PEM file with the client certificate' }),
  ),
  key: shared(
    optional(filePath('file'), {
      group,
      about: 'PEM file with the private key, if it is not in the --cert file',
    }),
    ['cert'],
  ),
  insecure: shared(
    option(flag(), {
      group,
      about: 'do not verify the certificates of the nodes',
      default: 'false',
    }),
    ['ca'],
  ),
  token: shared(
    optional(secret('token'), { group, about: 'access token, sent as Authorization: Bearer' }),
    ['user'],
  ),
  user: shared(
    optional(userName(), {
      group,
      about: 'user to log in as; if you give only the name, you are prompted for the password',
    }),
    ['token'],
  ),
};
