import { option, optional, type OptionTable } from './table.ts';
import { filePath, flag, secret, userName, type UserName } from './value.ts';

const ACCESS = 'Access:';

/** Credentials and TLS options for connecting to nodes. Paths are absolute. */
export interface AccessOptions {
  readonly ca: string | null;
  readonly cert: string | null;
  readonly key: string | null;
  readonly insecure: boolean;
  readonly token: string | null;
  readonly user: UserName | null;
}

/** Options shared by all commands that connect to nodes. */
export const accessOptions: OptionTable<AccessOptions> = {
  ca: optional(filePath('file'), {
    group: ACCESS,
    about: 'PEM file with the CA certificate used to verify the nodes',
  }),
  cert: optional(filePath('file'), {
    group: ACCESS,
    about: 'PEM file with the client certificate',
  }),
  key: optional(filePath('file'), {
    group: ACCESS,
    about: 'PEM file with the private key, if it is not in the --cert file',
  }),
  insecure: option(flag(), {
    group: ACCESS,
    about: 'do not verify the certificates of the nodes',
    default: 'false',
  }),
  token: optional(secret('token'), {
    group: ACCESS,
    about: 'access token, sent as Authorization: Bearer',
  }),
  user: optional(userName(), {
    group: ACCESS,
    about: 'user to log in as; if you give only the name, you are prompted for the password',
  }),
};
