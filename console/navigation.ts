import type { FunctionComponent } from 'preact';
import { useLayoutEffect, useState } from 'preact/hooks';

import { Overview } from './pages/overview.tsx';
import { Schema } from './pages/schema.tsx';
import { Sql } from './pages/sql.tsx';
import type { Need } from './rights.ts';
import { routeOf } from './route.ts';
import type { PageProps } from './state.ts';
import { lazy } from './ui/lazy.tsx';

/** A page of the web console. `needs` is the permission required to view it. */
export interface Page {
  readonly path: string;
  readonly title: string;
  readonly needs: Need;
  /** The keys that open the page. The menu shows the first. */
  readonly keys: string;
  readonly View: FunctionComponent<PageProps>;
}

/** All pages, in menu order. */
export const PAGES: readonly [Page, ...Page[]] = [
  { path: 'overview', keys: '1', title: 'Overview', needs: 'status', View: Overview },
  {
    path: 'application',
    keys: 'a9',
    title: 'Application',
    needs: 'status',
    View: lazy(() => import('./pages/application.tsx').then(({ Application }) => Application)),
  },
  {
    path: 'volumes',
    keys: 'v',
    title: 'Volumes',
    needs: 'status',
    View: lazy(() => import('./pages/volume/page.tsx').then(({ Volumes }) => Volumes)),
  },
  { path: 'sql', keys: '2', title: 'SQL', needs: 'query', View: Sql },
  {
    path: 'data',
    keys: '3',
    title: 'Data',
    needs: 'whole database',
    View: lazy(() => import('./pages/data.tsx').then(({ Data }) => Data)),
  },
  { path: 'schema', keys: '4', title: 'Schema', needs: 'whole database', View: Schema },
  {
    path: 'databases',
    keys: '5',
    title: 'Databases',
    needs: null,
    View: lazy(() => import('./pages/databases.tsx').then(({ Databases }) => Databases)),
  },
  {
    path: 'changes',
    keys: '6',
    title: 'Changes',
    needs: 'whole database',
    View: lazy(() => import('./pages/changes.tsx').then(({ Changes }) => Changes)),
  },
  {
    path: 'replication',
    keys: '7',
    title: 'Replication',
    needs: 'status',
    View: lazy(() => import('./pages/replication.tsx').then(({ Replication }) => Replication)),
  },
  {
    path: 'users',
    keys: '8',
    title: 'Users',
    needs: 'users',
    View: lazy(() => import('./pages/users.tsx').then(({ Users }) => Users)),
  },
];

/**
 * Returns the parts of the URL fragment `#/PAGE/DATABASE/TABLE`. Also installs the
 * keyboard shortcuts: a key switches pages, and Escape moves the focus out of an input field.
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
  const page = PAGES.find(({ keys }) => keys.includes(event.key));
  if (page !== undefined)
    document.querySelector<HTMLElement>(`nav a[href^="#/${page.path}/"]`)?.click();
}
