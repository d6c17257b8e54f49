import type { JSX } from 'preact';

import type { ChainView } from '../../src/base/pure/chain-policy.ts';
import { type Database, fetchSession, type Member, type Status } from '../api/cluster.ts';
import { fetchJson } from '../api/http.ts';
import type { PageProps } from '../state.ts';
import { formatCount, formatNumber } from '../ui/format.ts';
import { Card, Empty, Notice, Table } from '../ui/parts.tsx';
import { useLoad } from '../ui/use-load.ts';
import { Placement } from './placement.tsx';

/**
 * The page that shows the teams, and the members of each replication chain.
 * If the node was started with `quorlite sidecar`, the page also shows the node's shards.
 */
export function Replication({ cluster }: PageProps): JSX.Element | null {
  const placed = useLoad(
    (signal) => fetchSession({ only: 'placed', limit: '1000' }, signal),
    'poll',
  );
  if (cluster === null || placed.value === null) return null;
  const { databases } = placed.value;
  const { sidecar } = cluster.status;
  const chains = databases.flatMap(({ name, chain }) =>
    chain === undefined ? [] : [<Chain name={name} chain={chain} members={cluster.members} />],
  );
  return (
    <>
      <Placement />
      <Card title="Chains" aside="Writes enter at the head and commit at the tail">
        {chains.length > 0 ? (
          chains
        ) : (
          <Empty title="No database uses a chain">
            Choose chain replication when you <a href="#/databases">create a database</a>.
          </Empty>
        )}
      </Card>
      {sidecar === undefined ? (
        <Card title="Shards">
          <Empty title="This node is not a sidecar">
            <code>quorlite sidecar --shards N</code> spreads the rows of a file over several Raft
            groups.
          </Empty>
        </Card>
      ) : (
        <Shards sidecar={sidecar} databases={databases} />
      )}
    </>
  );
}

function Chain({
  name,
  chain,
  members,
}: {
  readonly name: string;
  readonly chain: ChainView;
  readonly members: readonly Member[];
}): JSX.Element {
  const { order, joining, epoch, minimum } = chain;
  const roleAt = (at: number): string => {
    if (at >= order.length) return 'joining';
    if (order.length === 1) return 'head and tail';
    return at === 0 ? 'head' : at === order.length - 1 ? 'tail' : 'middle';
  };
  return (
    <div class="chain row between">
      <div>
        <strong>{name}</strong>{' '}
        {order.length < minimum && <span class="badge bad">Refuses writes</span>}
        <p class="muted">
          Epoch {epoch}; writes need {formatCount(minimum, 'member')}
        </p>
      </div>
      <ol>
        {[...order, ...joining].map((id, at) => {
          const isUp = members.some((one) => one.id === id && one.reachable);
          return (
            <li>
              <div class={isUp ? (at < order.length ? 'accent' : 'warn') : 'bad'}>
                <strong>{id}</strong>
                {isUp ? roleAt(at) : 'unreachable'}
              </div>
            </li>
          );
        })}
      </ol>
    </div>
  );
}

function Shards({
  sidecar,
  databases,
}: {
  readonly sidecar: NonNullable<Status['sidecar']>;
  readonly databases: readonly Database[];
}): JSX.Element {
  const rows = sidecar.applied.map((index, at) => {
    const name = at === 0 ? 'main' : `shard-${at + 1}`;
    return [
      name,
      <Leader db={name} />,
      databases.find((one) => one.name === name)?.shardLeader || 'Automatic',
      formatNumber(index),
    ];
  });
  return (
    <>
      {sidecar.error !== '' && (
        <Notice tone="warn" title="The sidecar is waiting">
          {sidecar.error}
        </Notice>
      )}
      {Object.entries(sidecar.stopped).map(([table, reason]) => (
        <Notice tone="bad" title={`Replication of ${table} has stopped`}>
          {reason}
        </Notice>
      ))}
      <Card title="Shards" aside={<span class="badge accent">{sidecar.state}</span>}>
        <Table head={['Shard', 'Leader', 'Preferred leader', 'Applied entry']} rows={rows} />
        <footer class="muted">
          {formatCount(sidecar.pending_rows, 'pending row')} · {formatNumber(sidecar.lag_ms)} ms lag
          · {formatCount(sidecar.conflicts, 'conflict')}
        </footer>
      </Card>
    </>
  );
}

function Leader({ db }: { readonly db: string }): JSX.Element {
  const query = { db, key: 'store.leader' };
  const { value, error } = useLoad(
    (signal) => fetchJson<Status['store']['leader']>('/status', { query, signal }),
    'poll',
  );
  return <span>{value === null || error !== null ? '–' : value.node_id || 'None'}</span>;
}
