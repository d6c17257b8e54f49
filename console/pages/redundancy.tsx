import type { JSX } from 'preact';

import type { NodeLoss, RedundancyReport, SurvivalGroup } from '../../src/base/pure/redundancy.ts';
import {
  capitalized,
  isAlarming,
  subjectOf,
  survivalText,
} from '../../src/cluster/redundancy/advice.ts';
import { Card, Table } from '../ui/parts.tsx';

/** A large cluster has a row for each team. The worst come first. */
const ROWS_MAX = 8;

/** Shows where the whole copies are, and which losses of nodes would not be survived. */
export function Redundancy({ report }: { readonly report: RedundancyReport }): JSX.Element {
  const rows = report.groups
    .slice(0, ROWS_MAX)
    .map((group) => [
      capitalized(subjectOf([group], report)),
      <span class={`badge ${toneOf(group)}`}>{group.state}</span>,
      setsText(group.copies, ', '),
      lossesText(group.losses.filter(({ effect }) => effect !== 'data-loss')),
      lossesText(group.losses.filter(({ effect }) => effect === 'data-loss')),
    ]);
  const hidden = report.groups.length - rows.length;
  if (report.state === 'healthy')
    return (
      <section class="card strip">
        <h2>Redundancy</h2>
        <span>{capitalized(survivalText(report))}.</span>
      </section>
    );
  return (
    <Card title="Redundancy" aside={hidden > 0 ? `GET /redundancy has ${hidden} more` : ''}>
      <Table
        head={['Data', 'State', 'Complete copies', 'Stops without', 'Lost without']}
        rows={rows}
      />
    </Card>
  );
}

function toneOf({ state }: SurvivalGroup): string {
  if (isAlarming(state)) return 'bad';
  return state === 'healthy' ? 'good' : 'warn';
}

function lossesText(losses: readonly NodeLoss[]): string {
  return setsText(
    losses.map(({ nodes }) => nodes),
    ' or ',
  );
}

function setsText(sets: readonly (readonly string[])[], separator: string): string {
  return sets.map((nodes) => nodes.join(' + ')).join(separator) || '–';
}
