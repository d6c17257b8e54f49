import { type Permission, PERMISSIONS } from '../../cluster/users/permission.ts';
import { type AccessOptions, accessOptions } from '../options/access.ts';
import { optional, type OptionTable } from '../options/table.ts';
import { oneOf, text, textList, type ValueType } from '../options/value.ts';

/** Options of `quorlite user add` and `set`. Null leaves a field unchanged. */
export interface UserOptions extends AccessOptions {
  /** The permissions to set. An empty list revokes all permissions. */
  readonly allow: readonly Permission[] | null;
  /** The database that `allow` applies to; null means all databases. */
  readonly db: string | null;
  readonly tables: readonly string[] | null;
  readonly password: 'ask' | 'none' | null;
}

const permissionList: ValueType<readonly Permission[]> = {
  placeholder: 'permission,…',
  limit: '',
  parse(value) {
    if (value === 'none') return [];
    const permission = oneOf(PERMISSIONS);
    return textList('')
      .parse(value)
      .map((word) => permission.parse(word));
  },
};

/** Option definitions for `user add` and `user set`. */
export const userOptions: OptionTable<UserOptions> = {
  allow: optional(permissionList, {
    about: `permissions to grant: none, or ${PERMISSIONS.join(', ')}`,
  }),
  db: optional(text('name'), {
    about: 'apply --allow to this database only (default: all databases)',
  }),
  tables: optional(textList('table'), {
    about: 'grant the --allow permissions only on these tables of the database given by --db',
  }),
  password: optional(
    // Hide the value in errors, in case the user passes the actual password by mistake.
    { ...oneOf(['ask', 'none']), isSecret: true },
    { about: '"ask" reads a password from a prompt or stdin; "none" allows login by token only' },
  ),
  ...accessOptions,
};
