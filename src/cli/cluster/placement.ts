import type { Moves, PlacementReport } from '../../base/pure/placement.ts';
import { connectTo } from '../connect.ts';
import type { AccessOptions } from '../options/access.ts';
import { bytesText, columnLines, type Format, print } from '../output.ts';

/** `quorlite cluster placement` */
export async function placement(options: AccessOptions & Format): Promise<number> {
  await using port = await connectTo(options);
  const report = await port.cluster.placement();
  print(options, report, placementLines(report));
  return 0;
}

/** Formats a report. The number of lines follows the nodes and teams, and not the databases. */
export function placementLines(report: PlacementReport): readonly string[] {
  const { nodes, teams, remaining, lacking } = report;
  const nodeRows = nodes.map(({ id, zone, state, databases, planned, bytes }) =>
    [id, zone || '-', state, databases, planned, bytes === undefined ? '-' : bytesText(bytes)].map(
      String,
    ),
  );
  const teamRows = teams.map(({ id, copies, databases, nodes: ids }) =>
    [id, copies, databases, ids.join(', ')].map(String),
  );
  const parts = [
    columnLines([['NODE', 'ZONE', 'STATE', 'DATABASES', 'PLANNED', 'SIZE'], ...nodeRows]),
    teams.length === 0 ? [] : columnLines([['TEAM', 'COPIES', 'DATABASES', 'NODES'], ...teamRows]),
    moveLines(report),
    hasPlacement(report)
      ? [`Lacking a copy: ${lacking}. Yet to move: ${remaining}.`]
      : ['No database has the setting "copies".'],
    problemLines(report),
  ];
  return parts
    .filter((lines) => lines.length > 0)
    .flatMap((lines, at) => (at === 0 ? lines : ['', ...lines]));
}

/** Whether any database has the setting `copies`, or is on its way back to all nodes. */
export function hasPlacement({ teams, remaining }: PlacementReport): boolean {
  return teams.length > 0 || remaining > 0;
}

/** Returns a table of the moves, or no line if there is none. */
export function moveLines({ moving, waiting }: PlacementReport): readonly string[] {
  const rowOf = (state: string, { from, to, databases, names }: Moves): readonly string[] => {
    const more = databases > names.length ? [`${databases - names.length} more`] : [];
    return [state, from.join(', ') || '-', to.join(', '), [...names, ...more].join(', ')];
  };
  const rows = [
    ...moving.map((moves) => rowOf('moving', moves)),
    ...waiting.map((moves) => rowOf('waiting', moves)),
  ];
  return rows.length === 0 ? [] : columnLines([['STATE', 'FROM', 'TO', 'DATABASES'], ...rows]);
}

/** Returns a line for each reason why moves cannot end. */
export function problemLines({ problems }: PlacementReport): readonly string[] {
  return problems.map((problem) => `Problem: ${problem}.`);
}
