import type { ComponentChildren, JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';

import { isMetadataDatabase } from '../src/cluster/catalog/names.ts';
import type { History } from './history.ts';
import logo from './logo.svg';
import { PAGES, useRoute } from './navigation.ts';
import { meets, type Need } from './rights.ts';
import { volumeLink } from './route.ts';
import type { Cluster, State } from './state.ts';
import { DatabaseField } from './ui/database-field.tsx';
import { Empty, Notice } from './ui/parts.tsx';

/** The properties of `Shell`, the layout that surrounds every page. */
export interface ShellProps {
  readonly state: State;
  /** The error of the latest attempt to poll the node, or null if it succeeded. */
  readonly error: Error | null;
  readonly refresh: () => void;
  readonly account: ComponentChildren;
  readonly history: History;
}

const THEMES = ['auto', 'light', 'dark'];

// Apply the saved theme at startup, so that it also applies to the sign-in page.
document.documentElement.dataset['theme'] = storage()?.getItem('theme') ?? 'auto';

/** Renders the menu, any cluster warnings, and the current page if the user may see it. */
export function Shell({ state, error, refresh, account, history }: ShellProps): JSX.Element {
  const { session, cluster } = state;
  const names = session.databases.map(({ name }) => name).sort();
  const [path, named, ...rest] = useRoute();
  const db = named || (names.includes('main') ? 'main' : (names[0] ?? 'main'));
  const database = session.databases.find(({ name }) => name === db);
  const offered = PAGES.filter((one) =>
    [database, ...session.databases].some((any) => meets(one.needs, session, any)),
  );
  const page = PAGES.find((one) => one.path === path) ?? offered[0] ?? PAGES[0];
  const { title, needs, View } = page;
  const isOfDatabase = needs === 'query' || needs === 'whole database';
  const given = { db, table: rest.join('/'), database, history, refresh };
  useEffect(() => {
    document.title = `${title} · quorlite`;
  }, [title]);
  useEffect(() => {
    if (!names.includes(db)) refresh();
  }, [db]);
  return (
    <div class="shell">
      <aside>
        <div class="brand">
          <img src={logo} alt="" />
          quorlite{cluster && <span class="badge">{cluster.status.store.node_id}</span>}
        </div>
        <nav>
          {offered.map((one) => (
            <a href={`#/${one.path}/${db}`} aria-current={one === page && 'page'}>
              {one.title}
              <kbd aria-hidden="true">{one.keys[0]}</kbd>
            </a>
          ))}
        </nav>
        <div class="account">
          <Theme />
          {account}
        </div>
      </aside>
      <main class="stack" tabIndex={-1}>
        <header class="row between">
          <h1>{title}</h1>
          {isOfDatabase && (
            <label class="row muted">
              Database
              <DatabaseField
                session={{
                  ...session,
                  databases: session.databases.filter((one) => meets(needs, session, one)),
                }}
                value={db}
                onChange={(name) => location.assign(`#/${page.path}/${name}`)}
              />
            </label>
          )}
        </header>
        {error === null ? (
          cluster && page.path !== 'overview' && <Health cluster={cluster} />
        ) : (
          <Lost error={error} cluster={cluster} />
        )}
        <div class={error === null || needs !== 'status' ? 'stack' : 'stack stale'}>
          {isOfDatabase && database?.volume !== undefined && (
            <OfVolume volume={database.volume} isLinked={cluster !== null} />
          )}
          {meets(needs, session, database) ? (
            <View key={db} {...state} {...given} />
          ) : (
            <NoAccess needs={needs} db={db} />
          )}
        </div>
      </main>
    </div>
  );
}

function OfVolume({
  volume,
  isLinked,
}: {
  readonly volume: string;
  readonly isLinked: boolean;
}): JSX.Element {
  return (
    <p class="notice accent">
      This database belongs to the volume{' '}
      {isLinked ? (
        <a href={volumeLink({ volume })}>
          <u>{volume}</u>
        </a>
      ) : (
        volume
      )}
      . Only programs that use the volume can write to it.
    </p>
  );
}

function NoAccess({ needs, db }: { readonly needs: Need; readonly db: string }): JSX.Element {
  const isWhole = needs === 'whole database';
  const permission = isWhole ? 'query' : needs;
  const isMetadata = permission === 'query' && isMetadataDatabase(db);
  return (
    <div class="card">
      <Empty title="You do not have access to this page">
        It needs the permission <code>{isMetadata ? 'all' : permission}</code>
        {permission === 'query' &&
          !isMetadata &&
          ` for ${isWhole ? 'the whole database ' : ''}${db}`}
        . Ask an administrator, or sign in as another user.
      </Empty>
    </div>
  );
}

/** The overview needs no such notice, because its findings say more. */
function Health({
  cluster: { members, status },
}: {
  readonly cluster: Cluster;
}): JSX.Element | null {
  const down = members.filter(({ reachable }) => !reachable).map(({ id }) => id);
  const missing =
    down.length === 0 ? '' : `${down.join(', ')} ${down.length === 1 ? 'is' : 'are'} unreachable.`;
  if (!members.some(({ leader, reachable }) => leader && reachable))
    return (
      <Notice tone="bad" title="This node has no leader">
        {missing} Writes wait until a majority of the voters has elected a leader.
      </Notice>
    );
  if (status.quorlite.disk_low)
    return (
      <Notice tone="bad" title="The disk of this node is full">
        Free some space. {missing}
      </Notice>
    );
  return missing === '' ? null : (
    <Notice tone="warn" title={missing}>
      The{' '}
      <a href="#/overview">
        <u>overview</u>
      </a>{' '}
      shows what the cluster would still survive.
    </Notice>
  );
}

function Lost({
  error,
  cluster,
}: {
  readonly error: Error;
  readonly cluster: Cluster | null;
}): JSX.Element {
  const others = cluster?.members.filter(
    ({ id, reachable, api_addr }) => reachable && api_addr && id !== cluster.status.store.node_id,
  );
  return (
    <Notice tone="bad" title="The connection to this node is lost">
      <p class="sentence">{error.message}</p>
      <p>This page shows the last known state and keeps retrying.</p>
      <p class="row">
        {others?.map(({ id, api_addr = '' }) => (
          <a href={`${api_addr}/console/${location.hash}`}>Open the console of {id}</a>
        ))}
      </p>
    </Notice>
  );
}

function Theme(): JSX.Element {
  const [theme, setTheme] = useState(() => storage()?.getItem('theme') ?? 'auto');
  useEffect(() => {
    document.documentElement.dataset['theme'] = theme;
    storage()?.setItem('theme', theme);
  }, [theme]);
  return (
    <button onClick={() => setTheme(THEMES[THEMES.indexOf(theme) + 1] ?? 'auto')}>
      Theme: {theme}
    </button>
  );
}

/** Returns `localStorage`, or null if the browser blocks access to it. */
function storage(): Storage | null {
  try {
    return localStorage;
  } catch {
    return null;
  }
}
