import type { JSX } from 'preact';

import type { Moves, NodePlacement, PlacementReport } from '../../src/base/pure/placement.ts';
import { fetchJson } from '../api/http.ts';
import { formatCount, formatNumber } from '../ui/format.ts';
import { Card, Failure, Notice, Table } from '../ui/parts.tsx';
import { useLoad } from '../ui/use-load.ts';

const TONES: Readonly<Record<NodePlacement['state'], string>> = {
  ready: 'good',
  absent: 'bad',
  drained: 'warn',
  leaving: 'warn',
  unsuited: '',
};

/** Shows where the databases with the setting `copies` are. Renders nothing if there is none. */
export function Placement(): JSX.Element | null {
  const { value, error } = useLoad(
    (signal) => fetchJson<PlacementReport>('/placement', { signal }),
    'poll',
  );
  if (value === null || (value.teams.length === 0 && value.remaining === 0)) return null;
  const { nodes, teams, moving, waiting, remaining, lacking, problems } = value;
  const nodeRows = nodes.map(({ id, zone, state, databases, planned }) => [
    id,
    zone || '–',
    <span class={`badge ${TONES[state]}`}>{state}</span>,
    formatNumber(databases),
    formatNumber(planned),
  ]);
  const teamRows = teams.map(({ id, copies, nodes: ids, databases }) => [
    id,
    ids.join(', '),
    copies,
    formatNumber(databases),
  ]);
  const moveRows = [
    ...moving.map((one) => rowOf('Moving', one)),
    ...waiting.map((one) => rowOf('Waiting', one)),
  ];
  return (
    <>
      <Failure error={error} />
      {problems.map((problem) => (
        <Notice tone="bad" title="The placement needs attention">
          {problem}.
        </Notice>
      ))}
      <Card
        title="Placement"
        aside={
          lacking > 0 && (
            <span class="badge bad">{formatCount(lacking, 'database')} without all copies</span>
          )
        }
      >
        <Table head={['Node', 'Zone', 'State', 'Databases', 'Planned']} rows={nodeRows} />
      </Card>
      <Card title="Teams" aside="The nodes of a team keep the same databases">
        <Table head={['Team', 'Nodes', 'Copies', 'Databases']} rows={teamRows} />
      </Card>
      {moveRows.length > 0 && (
        <Card title="Moves" aside={`${formatCount(remaining, 'database')} to move`}>
          <Table head={['Databases', 'From', 'To', 'State']} rows={moveRows} />
        </Card>
      )}
    </>
  );
}

function rowOf(state: string, { from, to, databases, names }: Moves): readonly string[] {
  const more = databases > names.length ? [`${formatNumber(databases - names.length)} more`] : [];
  return [[...names, ...more].join(', '), from.join(', '), to.join(', '), state];
}
