import type { JSX } from 'preact';
import { useState } from 'preact/hooks';

import { fetchJson } from '../api/http.ts';
import type { PageProps } from '../state.ts';
import { Dialog, field } from '../ui/dialog.tsx';
import { Await, Card, Empty, Table } from '../ui/parts.tsx';
import { useLoad } from '../ui/use-load.ts';
import { EditUser, grantsOf, pathOf, type User } from './user-form.tsx';

/** The users of the cluster, their rights and their tokens. */
export function Users({ session, refresh }: PageProps): JSX.Element {
  const loaded = useLoad((signal) => fetchJson<{ users: User[] }>('/users', { signal }));
  const [dialog, setDialog] = useState<JSX.Element | null>(null);
  const [token, setToken] = useState('');
  const onClose = (): void => {
    setDialog(null);
    loaded.reload();
    refresh();
  };
  const edit = (user: User | null): void =>
    setDialog(<EditUser user={user} session={session} onClose={onClose} />);
  const remove = (what: string, path: string): void =>
    setDialog(<Remove what={what} path={path} onClose={onClose} />);
  const rowOf = (user: User): (JSX.Element | string)[] => {
    const { username: name, tokens } = user;
    return [
      name,
      <Rights user={user} />,
      user.hasPassword ? 'Set' : 'None',
      <div class="row">
        {tokens.length === 0
          ? 'None'
          : tokens.map((one) => (
              <button
                key={one}
                class="badge"
                aria-label={`Remove token ${one}`}
                onClick={() => remove(`the token ${one}`, pathOf(name, one))}
              >
                {one} ×
              </button>
            ))}
      </div>,
      <div class="row end">
        <button onClick={() => edit(user)}>Edit</button>
        <button
          onClick={() => setDialog(<NewToken name={name} onToken={setToken} onClose={onClose} />)}
        >
          New token
        </button>
        <button onClick={() => remove(name, pathOf(name))}>Remove</button>
      </div>,
    ];
  };
  const none = (
    <Empty title="No users yet">
      {!session.asksUsers && 'Everyone who reaches a node has full access.'}
    </Empty>
  );
  return (
    <>
      <Card
        title="Users of the cluster"
        aside={
          <button class="primary" onClick={() => edit(null)}>
            New user
          </button>
        }
      >
        <Await loaded={loaded}>
          {({ users }) =>
            users.length === 0 ? (
              none
            ) : (
              <Table
                head={['Name', 'Rights', 'Password', 'Tokens', '']}
                rows={users.map(rowOf)}
                ids={users.map((one) => one.username)}
              />
            )
          }
        </Await>
      </Card>
      <p class="muted">
        Users from a node’s <code>--auth</code> file are not listed here.
      </p>
      {dialog}
      {dialog === null && token !== '' && (
        <Dialog title="Copy the token now" onClose={() => setToken('')}>
          <p>It cannot be shown again.</p>
          <input
            aria-label="Token"
            readOnly
            value={token}
            onFocus={(event) => event.currentTarget.select()}
          />
        </Dialog>
      )}
    </>
  );
}

function Rights({ user }: { readonly user: User }): JSX.Element {
  const grants = grantsOf(user).filter(({ perms }) => perms.length > 0);
  return (
    <div class="row">
      {grants.length === 0
        ? 'None'
        : grants.map(({ db, table, perms }) => (
            <span class="badge accent">
              {perms.join(', ')}
              {db && ` on ${db}`}
              {table && `.${table}`}
            </span>
          ))}
    </div>
  );
}

function Remove({
  what,
  path,
  onClose,
}: {
  readonly what: string;
  readonly path: string;
  readonly onClose: () => void;
}): JSX.Element {
  return (
    <Dialog
      title={`Remove ${what}?`}
      action="Remove"
      isDangerous
      onSubmit={(_form, signal) => fetchJson(path, { method: 'DELETE', signal })}
      onClose={onClose}
    >
      <p>Clients with these credentials lose their access. This cannot be undone.</p>
    </Dialog>
  );
}

function NewToken({
  name,
  onToken,
  onClose,
}: {
  readonly name: string;
  readonly onToken: (token: string) => void;
  readonly onClose: () => void;
}): JSX.Element {
  const submit = async (form: FormData, signal: AbortSignal): Promise<void> => {
    const path = pathOf(name, field(form, 'name'));
    onToken((await fetchJson<{ token: string }>(path, { method: 'POST', signal })).token);
  };
  return (
    <Dialog title={`New token for ${name}`} action="Create" onSubmit={submit} onClose={onClose}>
      <label>
        Name of the token
        <input name="name" required autocomplete="off" />
      </label>
    </Dialog>
  );
}
