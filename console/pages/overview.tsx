import type { ComponentChildren, JSX } from 'preact';

import { INDEX_GAP } from '../../src/cluster/local/log-indexes.ts';
import type { Member } from '../api/cluster.ts';
import type { Cluster, PageProps } from '../state.ts';
import { formatBytes, formatCount, formatNumber } from '../ui/format.ts';
import { lazy } from '../ui/lazy.tsx';
import { Await, Card, Stat, Table } from '../ui/parts.tsx';
import type { PlotProps } from '../ui/plot.tsx';
import { useLoad } from '../ui/use-load.ts';

const Summary = lazy(() => import('./summary.tsx').then((module) => module.Summary));

/**
 * The Overview page. After the problems and what is protected, it lists the cluster's nodes, and
 * plots the SQL of the node that serves the page.
 */
export function Overview(props: PageProps): JSX.Element | null {
  const { cluster, session } = props;
  const ofVolumes = session.databases.some(({ volume }) => volume !== undefined);
  if (cluster === null) return null;
  const { members, points, scrape } = cluster;
  const { node_id: self, leader, raft, sqlite3 } = cluster.status.store;
  const majority = Math.floor(members.filter(({ voter }) => voter).length / 2) + 1;
  return (
    <>
      <Summary {...props} />
      <div class="stats">
        <Stat
          title="Nodes reachable"
          value={`${members.filter(({ reachable }) => reachable).length} of ${members.length}`}
        >
          Writes need {formatCount(majority, 'voter')}
        </Stat>
        <Stat title="Leader of main" value={leader.node_id || 'None'}>
          Term {raft.term}, commit index {formatNumber(raft.commit_index)}
        </Stat>
        <Stat title="Databases" value={formatNumber(session.total)}>
          {ofVolumes ? 'With those of volumes' : `${formatBytes(sqlite3.db_size)} in main`}
        </Stat>
        <Stat title="Free disk" value={formatBytes(scrape.values.get('quorlite_disk_free_bytes'))}>
          On {self}
        </Stat>
      </div>
      <div class="halves">
        <Card title="SQL throughput" aside={`Per second on ${self}`}>
          <Plot
            points={points}
            lines={[
              ['requests', 'SQL requests'],
              ['executions', 'Executed here'],
            ]}
          />
        </Card>
        <Card title="SQL latency" aside={`Milliseconds on ${self}`}>
          <Plot
            points={points}
            lines={[
              ['medianMs', 'Median'],
              ['p99Ms', '99th percentile'],
            ]}
          />
        </Card>
      </div>
      <Card title="Nodes" aside="Role and lag refer to the main database">
        <Table
          head={['Node', 'State', 'Role', 'Lag in entries', 'Round trip', 'Version', 'Address']}
          rows={members.map((member) => rowOf(member, cluster))}
        />
      </Card>
    </>
  );
}

/** Imports the plot component on demand, so that other pages do not download the uPlot library. */
function Plot(props: PlotProps): JSX.Element {
  const module = useLoad(() => import('../ui/plot.tsx'));
  return <Await loaded={module}>{(loaded) => <loaded.Plot {...props} />}</Await>;
}

/** Log indexes jump at a load or a recovery, so a larger difference counts no entries. */
function lagText(lag: number | undefined): string {
  if (lag === undefined) return '–';
  return lag >= INDEX_GAP ? 'Needs a copy' : formatNumber(lag);
}

function rowOf(member: Member, { members, status, scrape }: Cluster): ComponentChildren[] {
  const { id, reachable, leader, voter, time, api_addr: url } = member;
  const votingRole = member.witness ? 'Witness' : 'Follower';
  const isSelf = id === status.store.node_id;
  const newest = Math.max(...members.map((one) => one.applied_index ?? 0));
  // An unreachable node cannot report its applied index. In that case use the replication lag
  // metric, which exists only if the node serving this page is the leader.
  const lag =
    member.applied_index !== undefined
      ? newest - member.applied_index
      : scrape.values.get(`quorlite_replication_lag_entries{database="main",member="${id}"}`);
  return [
    <span>
      {id} {isSelf && <span class="muted">this node</span>}
    </span>,
    reachable ? (
      <span class="badge good">Reachable</span>
    ) : (
      <span class="badge bad">Unreachable</span>
    ),
    leader ? <span class="badge accent">Leader</span> : voter ? votingRole : 'Non-voter',
    lagText(lag),
    time === undefined ? '–' : `${formatNumber(time * 1000)} ms`,
    member.version || '–',
    url === undefined ? '–' : <a href={`${url}/console/`}>{url.replace(/^\w+:\/\//, '')}</a>,
  ];
}
