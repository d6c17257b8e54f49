import type { ClusterId } from '../../base/pure/ids.ts';
import { sh } from '../../base/pure/sh.ts';
import { visible } from '../../base/pure/visible.ts';
import type { ArchiveUse } from '../../cluster/catalog/survived.ts';
import type { KeptDatabase, Survivor } from '../../cluster/databases/survivor.ts';
import { CATALOG_NAME } from '../../cluster/local/node-logs.ts';
import { timeText } from '../../database/history/moment.ts';
import {
  givenUpBy,
  groupsAhead,
  type OtherMember,
  type RecoveryDecision,
} from '../../node/recovery/decision.ts';
import { linesOf, type PlanLine } from '../../node/recovery/plan-lines.ts';
import type { Planned } from '../../node/recovery/plan.ts';
import type { RecoveryPurpose } from '../../replication/host/recover.ts';
import { type InstalledMachine, STATE_DIRECTORY } from '../machine/installed.ts';
import { columnLines } from '../output.ts';
import type { ArchiveCheck } from './archive-check.ts';

/** What is left of the cluster, and what a recovery would do. */
export type Found = Pick<
  Survivor,
  'id' | 'cluster' | 'members' | 'databases' | 'own' | 'withoutCopy'
> & {
  readonly others: readonly OtherMember[];
  readonly decision: RecoveryDecision;
  readonly archive: ArchiveCheck;
  readonly planned: Planned;
};

/** What the command has done. `cluster` is the new cluster, or null if nothing has changed. */
interface Outcome {
  readonly cluster: ClusterId | null;
  readonly purpose: RecoveryPurpose;
  readonly machine: Pick<InstalledMachine, 'isPod'> | null;
}

const NEXT_IN_POD =
  `To start it, delete ${STATE_DIRECTORY}/paused. ` +
  'Then replace the lost machines, as quorlite help kubernetes.md says.';

const CHANGES = { writes: 'writes', drop: 'its drop', name: 'its name', users: 'changes' };

/** Formats the last entry of each database, the time of each source, and what would be lost. */
export function describe(found: Found, purpose: RecoveryPurpose = 'replace'): string {
  const { id, cluster, members, databases, archive, decision } = found;
  const rows = databases.map((database) => {
    const { index, term } = database.last;
    return [
      nameOf(database),
      String(term),
      String(index),
      lastWriteOf(database) ?? '-',
      remarkOn(database, found),
    ] as const;
  });
  const table = [['database', 'term', 'last entry', 'last write', ''] as const, ...rows];
  const widths = [0, 1, 2, 3].map((at) => Math.max(...table.map((row) => row[at]?.length ?? 0)));
  const lines = table.map(([name, ...cells]) => {
    const [term, index, time, remark] = cells;
    const numbers = [term.padStart(widths[1] ?? 0), index.padStart(widths[2] ?? 0)];
    return [name.padEnd(widths[0] ?? 0), ...numbers, time.padEnd(widths[3] ?? 0), remark]
      .join('  ')
      .trimEnd();
  });
  const others = members.filter((member) => member !== id).join(', ');
  const state = `Node ${id} of cluster ${cluster ?? 'without an id'} (${members.join(', ')}) has:

${lines.join('\n')}`;
  if (purpose === 'separate') {
    return `${state}

${planText(found)}

The new cluster is node ${id} alone, with this data and these users. It has no sinks, and writes
neither to the archive nor to the automatic backups of the original. Do this only on a clone.

`;
  }
  const compared = sourceLines(found).join('\n') + archiveText(archive);
  const sources = `${state}\n\n${compared}\n\n${planText(found)}\n\n`;
  if (decision.kind === 'refuse') return sources;
  const fate = `\nThe other nodes (${others}) stop when they meet it, and keep their data.`;
  return `${sources}${lossLines(found, decision.archive).join('\n')}

Do this only when a majority of the nodes is lost for good, or their disks were rolled back.
The new cluster is node ${id} alone.${others === '' ? '' : fate}

`;
}

/** Says what has happened, and what the operator does next. */
export function nextSteps(found: Found, { cluster, purpose, machine }: Outcome): string {
  const { id, members, own, decision } = found;
  if (decision.kind === 'refuse') return `A recovery would be refused: ${decision.text}.\n`;
  if (cluster === null) return 'Nothing was changed. Use --yes to create the new cluster.\n';
  const done = `Node ${id} is now the only member of the new cluster ${cluster}.`;
  const join = 'Other nodes must join with new data directories.';
  if (purpose === 'separate') return `${done} Start it with its own addresses. ${join}\n`;
  if (own.isWitness) return `${done} Start it without the role witness. ${join}\n`;
  const archive = decision.archive === 'required' ? ', with its --archive' : '';
  if (machine === null) return `${done} Start it as before${archive}. ${join}\n`;
  if (machine.isPod) return `${done}\n${NEXT_IN_POD}\n`;
  const lost = members.filter((member) => member !== id);
  const flags = [...lost.map((one) => sh`--forget ${one}`), '--add ADDRESS...'].join(' ');
  return `${done}\nTo add machines, run where you have quorlite-cluster: quorlite init ${flags}\n`;
}

/** Formats the report as JSON. `recovered` is the new cluster id, or null if nothing changed. */
export function toJson(found: Found, recovered: ClusterId | null): string {
  const { id, cluster, members } = found;
  const databases = found.databases.map((database) => {
    const { group, name, last, damage, isUnusable } = database;
    const time = lastWriteOf(database);
    return { group, name, term: last.term, index: last.index, time, damage, usable: !isUnusable };
  });
  const archive = archiveDocument(found.archive);
  const others = found.others.map((other) => ({
    id: other.id,
    state: other.kind,
    time: other.kind === 'survivor' ? lastWriteOf(other.logs) : null,
  }));
  const refusal = found.decision.kind === 'refuse' ? found.decision.text : null;
  const lacking = givenUpBy(found.own, found.others);
  const document = {
    id,
    cluster,
    members,
    databases,
    others,
    archive,
    plan: linesOf(found.planned.plan),
    lacking,
    refusal,
    recovered,
  };
  return `${JSON.stringify(document, null, 2)}\n`;
}

function planText({ planned: { plan } }: Found): string {
  const cellsOf = ({ kind, name, outcome, time, givenUp }: PlanLine): string[] => [
    `${kind} ${name}`,
    outcome,
    time ?? '-',
    givenUp.join('; '),
  ];
  const rows = [['plan', 'result', 'as of', 'given up'], ...linesOf(plan).map(cellsOf)];
  const source = plan.comparison?.catalog ?? 'node';
  if (source !== 'node')
    rows.push(['names, settings, users', source === 'archive' ? 'from archive' : source, '-', '']);
  return columnLines(rows).join('\n');
}

function sourceLines(found: Found): string[] {
  const { own, others, archive } = found;
  const rows = [
    ['source', 'last write', ''],
    [own.id, lastWriteOf(own) ?? '-', own.isWitness ? 'this node, a witness' : 'this node'],
    ...others.map((other) => [other.id, ...cellsOf(other, found)]),
  ];
  if (archive.kind === 'compared') rows.push(['archive', timeText(archive.writtenMs), archive.url]);
  else if (archive.kind !== 'none') rows.push(['archive', '-', archive.url]);
  return columnLines(rows);
}

function cellsOf(other: OtherMember, { own, databases }: Found): [time: string, remark: string] {
  switch (other.kind) {
    case 'silent':
      return ['-', 'does not answer'];
    case 'unknown':
      return ['-', `answers, but was NOT COMPARED: ${other.reason}`];
    case 'recovered':
      return ['-', 'is a new cluster'];
    case 'survivor': {
      const namesOf = (groups: readonly number[]): string =>
        databases
          .filter(({ group }) => groups.includes(group))
          .map(nameOf)
          .join(', ');
      const ahead = namesOf(groupsAhead(other.logs, own));
      const behind = namesOf(groupsAhead(own, other.logs));
      const less = behind === '' ? '' : `, and LESS of ${behind}`;
      const more = ahead === '' ? 'has nothing more' : `has MORE of ${ahead}${less}`;
      return [lastWriteOf(other.logs) ?? '-', other.logs.isWitness ? `a witness, ${more}` : more];
    }
  }
}

const NOT_UPLOADED = 'This cluster has not uploaded yet, so the archive has only the one before it';

function archiveText(archive: ArchiveCheck): string {
  if (archive.kind === 'none') return '';
  if (archive.kind === 'predecessor') return `\n\n${NOT_UPLOADED}.`;
  if (archive.kind === 'unchecked')
    return `\n\nThe archive was NOT COMPARED with this node. ${visible(archive.reason)}.
To compare them now, give the node's --archive and --archive-key.`;
  if (archive.planned.newer.length === 0)
    return '\n\nThe archive has nothing that this node lacks.';
  const rows = archive.planned.newer.map(({ kind, name, volume, timeMs }) => [
    volume === null ? name : `volume ${volume}`,
    CHANGES[kind],
    timeText(timeMs),
  ]);
  return `\n\n${columnLines([['of', 'only the archive has', 'until'], ...rows]).join('\n')}`;
}

function lossLines(found: Found, use: ArchiveUse): string[] {
  const { archive, own, others } = found;
  const lines: string[] = [];
  if (use === 'required')
    lines.push('The node needs the archive at its start. What that replaces stays in the history.');
  else if (use === 'optional' && archive.kind === 'unchecked')
    lines.push('If the node can read the archive at its start, it takes what is newer there.');
  else if (use === 'given up' && archive.kind !== 'none')
    lines.push('Changes that only the archive has are GIVEN UP. They stay in their branch of it.');
  const outcomes = new Set(
    linesOf(found.planned.plan)
      .filter(({ kind }) => kind === 'volume')
      .map(({ outcome }) => outcome),
  );
  if (outcomes.has('left out'))
    lines.push('A volume that is left out keeps its files, but cannot be mounted.');
  if (outcomes.has('unproven'))
    lines.push('An unproven volume may have missing files, or files of different times.');
  const givenUp = givenUpBy(own, others).join(', ');
  if (givenUp !== '') {
    const unless =
      use === 'given up' || archive.kind === 'none' ? '' : ', unless the archive has them';
    lines.push(`This node lacks writes of ${givenUp}. They are GIVEN UP${unless}.`);
  }
  const witness = own.config.members.find(({ role }) => role === 'witness')?.id;
  if (others.some(({ id, kind }) => id === witness && kind === 'silent'))
    lines.push(`The witness ${witness} may have what this node lacks. If you can, start it first.`);
  return [
    ...lines,
    'Later writes that only other nodes have will be lost, even acknowledged ones.',
  ];
}

function archiveDocument(archive: ArchiveCheck): object | null {
  if (archive.kind === 'none') return null;
  if (archive.kind === 'predecessor') return { url: archive.url, error: NOT_UPLOADED };
  if (archive.kind === 'unchecked') return { url: archive.url, error: archive.reason };
  const newer = archive.planned.newer.map(({ kind, name, timeMs }) => ({
    name,
    kind,
    time: timeText(timeMs),
  }));
  return { url: archive.url, writtenAt: timeText(archive.writtenMs), newer };
}

function lastWriteOf({ lastWriteMs }: Pick<KeptDatabase, 'lastWriteMs'>): string | null {
  return lastWriteMs === 0 ? null : timeText(lastWriteMs);
}

function nameOf({ group, name }: KeptDatabase): string {
  return name ?? (group === 0 ? CATALOG_NAME : `(number ${group})`);
}

function remarkOn({ group, damage, isUnusable }: KeptDatabase, { withoutCopy }: Found): string {
  if (isUnusable) return `CANNOT BE USED: ${damage}`;
  if (damage !== null) return `log entries may be missing: ${damage}`;
  return withoutCopy.includes(group) ? 'this node has no copy' : '';
}
