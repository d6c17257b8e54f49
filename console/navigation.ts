import type { FunctionComponent } from 'preact';
import { useLayoutEffect, useState } from 'preact/hooks';

import type { Permission } from '../src/cluster/users/permission.ts';
import { Changes } from './pages/changes.tsx';
import { Overview } from './pages/overview.tsx';
import { Replication } from './pages/replication.tsx';
import { Schema } from './pages/schema.tsx';
import { Sql } from './pages/sql.tsx';
import { Users } from './pages/users.tsx';
import { routeOf } from './route.ts';
import type { PageProps } from './state.ts';
import { lazy } from './ui/lazy.tsx';

/** A page of the web console. `needs` is the permission required to view it. */
export interface Page {
  readonly path: string;
  readonly title: string;
  readonly needs: Permission | null;
  readonly View: FunctionComponent<PageProps>;
}

/** All pages, in menu order. Pressing 1 opens the first page, 2 the second, and so on. */
export const PAGES: readonly [Page, Page, ...Page[]] = [
  { path: 'overview', title: 'Overview', needs: 'status', View: Overview },
  { path: 'sql', title: 'SQL', needs: 'query', View: Sql },
  {
    path: 'data',
    title: 'Data',
    needs: 'query',
    View: lazy(() => import('./pages/data.tsx').then(({ Data }) => Data)),
  },
  { path: 'schema', title: 'Schema', needs: 'query', View: Schema },
  {
    path: 'databases',
    title: 'Databases',
    needs: null,
    View: lazy(() => import('./pages/databases.tsx').then(({ Databases }) => Databases)),
  },
  { path: 'changes', title: 'Changes', needs: 'query', View: Changes },
  { path: 'replication', title: 'Replication', needs: 'status', View: Replication },
  { path: 'users', title: 'Users', needs: 'users', View: Users },
  {
    path: 'application',
    title: 'Application',
    needs: 'status',
    View: lazy(() => import('./pages/application.tsx').then(({ Application }) => Application)),
  },
];

/**
 * Returns the parts of the URL fragment `#/PAGE/DATABASE/TABLE`. Also installs the
 * keyboard shortcuts: a digit switches pages, and Escape moves the focus out of an input field.
 */
export function useRoute(): readonly string[] {
  const [hash, setHash] = useState(location.hash);
  useLayoutEffect(() => {
    const stop = new AbortController();
    addEventListener('hashchange', () => setHash(location.hash), { signal: stop.signal });
    addEventListener('keydown', onKey, { signal: stop.signal });
    return () => stop.abort();
  }, []);
  return routeOf(hash);
}

function onKey(event: KeyboardEvent): void {
  if (event.defaultPrevented || event.ctrlKey || event.metaKey || event.altKey) return;
  if (document.querySelector('dialog[open]') !== null) return;
  if (event.key === 'Escape') document.querySelector('main')?.focus();
  if ((event.target as Element).matches('input, select, .editor')) return;
  document.querySelectorAll<HTMLElement>('nav a')[Number(event.key) - 1]?.click();
}
