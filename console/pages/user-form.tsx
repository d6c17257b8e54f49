import type { JSX } from 'preact';
import { useState } from 'preact/hooks';

import {
  DATABASE_PERMISSIONS,
  type Permission,
  PERMISSIONS,
  TABLE_PERMISSIONS,
} from '../../src/cluster/users/permission.ts';
import type { Session } from '../api/cluster.ts';
import { ApiError, fetchJson } from '../api/http.ts';
import { DatabaseField } from '../ui/database-field.tsx';
import { Dialog, field } from '../ui/dialog.tsx';
import { Notice } from '../ui/parts.tsx';

type Perms = readonly Permission[];

/** One user, as listed by `GET /users`. */
export interface User {
  readonly username: string;
  readonly hasPassword: boolean;
  readonly tokens: readonly string[];
  readonly perms: Perms;
  readonly databases: Readonly<Record<string, { perms: Perms; tables: Record<string, Perms> }>>;
}

/** A user's permissions on the cluster, on one database or on one table. */
export interface Grant {
  /** The database name, or empty if the permissions apply to the whole cluster. */
  readonly db: string;
  /** The table name, or empty if the permissions are not limited to one table. */
  readonly table: string;
  readonly perms: Perms;
}

/** Returns the API path for a user, or for one of the user's tokens. */
export function pathOf(name: string, token?: string): string {
  // Browsers resolve `.` and `..` in a URL path, so the request would go to the wrong resource.
  if ([name, token].some((part) => part === '.' || part === '..'))
    throw new ApiError('invalid-request', 'The console cannot use the names "." and "..".');
  const path = `/users/${encodeURIComponent(name)}`;
  return token === undefined ? path : `${path}/tokens/${encodeURIComponent(token)}`;
}

/** The rights of a user as a flat list. */
export function grantsOf(user: Pick<User, 'perms' | 'databases'>): readonly Grant[] {
  const within = Object.entries(user.databases).flatMap(([db, { perms, tables }]) => [
    { db, table: '', perms },
    ...Object.entries(tables).map(([table, perms]) => ({ db, table, perms })),
  ]);
  return [{ db: '', table: '', perms: user.perms }, ...within];
}

/** Creates a user, or changes its password and rights. */
export function EditUser({
  user,
  session,
  onClose,
}: {
  readonly user: User | null;
  readonly session: Session;
  readonly onClose: () => void;
}): JSX.Element {
  const isFirst = !session.asksUsers;
  const [grants, setGrants] = useState(
    grantsOf(user ?? { perms: isFirst ? ['all'] : [], databases: {} }),
  );
  const submit = async (form: FormData, signal: AbortSignal): Promise<void> => {
    const chosen = grants.map((grant, at) => ({
      ...grant,
      perms: form.getAll(`grant-${at}`) as Permission[],
    }));
    const body = { ...rightsOf(chosen), password: field(form, 'password') || undefined };
    await fetchJson(pathOf(user?.username ?? field(form, 'name')), {
      method: user === null ? 'PUT' : 'POST',
      body,
      signal,
    });
  };
  const add = (element: HTMLFormElement | null): void => {
    const form = new FormData(element ?? undefined);
    const [db, table] = [field(form, 'db'), field(form, 'table')];
    if (!grants.some((one) => one.db === db && one.table === table))
      setGrants([...grants, { db, table, perms: ['query'] }]);
  };
  return (
    <Dialog
      title={user === null ? 'New user' : `Edit ${user.username}`}
      action="Save"
      onSubmit={submit}
      onClose={onClose}
    >
      {isFirst && (
        <Notice tone="warn" title="This switches authentication on">
          Every client will need credentials, including running applications.
        </Notice>
      )}
      {user === null && (
        <label>
          Name
          <input name="name" required autocomplete="off" autocapitalize="off" />
        </label>
      )}
      <label>
        Password
        <input
          name="password"
          type="password"
          required={isFirst}
          autocomplete="new-password"
          placeholder={user === null ? '' : 'Unchanged'}
        />
      </label>
      {grants.map((grant, at) => (
        <Choices grant={grant} name={`grant-${at}`} />
      ))}
      <div class="row">
        <DatabaseField session={session} />
        <input name="table" aria-label="Table" placeholder="All tables" autocomplete="off" />
        <button type="button" onClick={(event) => add(event.currentTarget.form)}>
          Add rights
        </button>
      </div>
    </Dialog>
  );
}

function Choices({
  grant: { db, table, perms },
  name,
}: {
  readonly grant: Grant;
  readonly name: string;
}): JSX.Element {
  const possible =
    db === '' ? PERMISSIONS : table === '' ? DATABASE_PERMISSIONS : TABLE_PERMISSIONS;
  return (
    <fieldset>
      <legend>
        {db === '' ? 'Everywhere' : `On ${db}`}
        {table && `.${table}`}
      </legend>
      {possible.map((one) => (
        <label class="row">
          <input type="checkbox" name={name} value={one} defaultChecked={perms.includes(one)} />
          {one}
        </label>
      ))}
    </fieldset>
  );
}

/**
 * Converts a flat list of grants to the nested format of the `/users` API. A grant without
 * permissions revokes the user's existing permissions on that database or table.
 */
function rightsOf([general, ...rest]: readonly Grant[]): Pick<User, 'perms' | 'databases'> {
  const databases = [...Map.groupBy(rest, ({ db }) => db)].map(([db, grants]) => {
    const { '': perms = [], ...tables } = Object.fromEntries(
      grants.map((one) => [one.table, one.perms]),
    );
    return [db, { perms, tables }] as const;
  });
  return { perms: general?.perms ?? [], databases: Object.fromEntries(databases) };
}
