import { useRef } from 'preact/hooks';

import {
  type Database,
  fetchMembers,
  fetchSession,
  type Member,
  type Session,
  type Status,
} from './api/cluster.ts';
import { fetchJson, fetchText } from './api/http.ts';
import { parseMetrics, type Point, pointBetween, type Scrape } from './api/metrics.ts';
import type { History } from './history.ts';
import { routeOf } from './route.ts';
import { type Loaded, useLoad } from './ui/use-load.ts';

/** The cluster as this node sees it. */
export interface Cluster {
  readonly status: Status;
  readonly members: readonly Member[];
  readonly scrape: Scrape;
  readonly points: readonly Point[];
}

/** The data that the console fetches from the node periodically. */
export interface State {
  readonly session: Session;
  /** The state of the cluster, or null if the user lacks the `status` permission. */
  readonly cluster: Cluster | null;
}

/** The properties that every page component receives. */
export interface PageProps extends State {
  /** The selected database. */
  readonly db: string;
  /** The table in the address, or an empty string. */
  readonly table: string;
  /** What the session says of the selected database, if the user can see it. */
  readonly database: Database | undefined;
  readonly history: History;
  /** Fetches the state from the node immediately. A page calls it after making a change. */
  readonly refresh: () => void;
}

/** The plots cover five minutes. */
const HISTORY_SECONDS = 300;

/** Polls the node, and keeps the history for the plots. */
export function usePolledState(): Loaded<State> {
  const last = useRef<Cluster | null>(null);
  return useLoad(async (signal) => {
    const session = await fetchSession({ db: routeOf(location.hash)[1] || 'main' }, signal);
    if (!session.permissions.includes('status')) return { session, cluster: null };
    const [status, members, scrape] = await Promise.all([
      fetchJson<Status>('/status', { signal }),
      fetchMembers(signal),
      fetchText('/metrics', { signal }).then((text) => parseMetrics(text, Date.now() / 1000)),
    ]);
    const all =
      last.current === null
        ? []
        : [...last.current.points, pointBetween(last.current.scrape, scrape)];
    const points = all.filter(({ seconds }) => seconds > scrape.seconds - HISTORY_SECONDS);
    last.current = { status, members, scrape, points };
    return { session, cluster: last.current };
  }, 'poll');
}
