import { option, optional, type OptionTable } from './table.ts';
import { filePath, flag, secret, userName, type UserName } from './value.ts';

const ACCESS = 'Access:';

/** Who a command is to the nodes, and how it knows them; paths are absolute. */
export interface AccessOptions {
  readonly ca: string | null;
  readonly cert: string | null;
  readonly key: string | null;
  readonly insecure: boolean;
  readonly token: string | null;
  readonly user: UserName | null;
}

/** For every command that talks to nodes. */
export const accessOptions: OptionTable<AccessOptions> = {
  ca: optional(filePath('file'), {
    group: ACCESS,
    about: 'PEM file of the authority that signed the certificates of the nodes',
  }),
  cert: optional(filePath('file'), {
    group: ACCESS,
    about: 'PEM file with a certificate to show to the nodes',
  }),
  key: optional(filePath('file'), {
    group: ACCESS,
    about: 'PEM file with its key, when that is not in the same file',
  }),
  insecure: option(flag(), {
    group: ACCESS,
    about: 'accept any certificate of a node',
    default: 'false',
  }),
  token: optional(secret('token'), { group: ACCESS, about: 'sent as Authorization: Bearer' }),
  user: optional(userName(), {
    group: ACCESS,
    about:
      'a user of the nodes, whose password is asked for; or name:password, safer as a variable',
  }),
};
