/** Says what a plan makes of each volume and database. Nothing here does I/O. */

import { MAIN } from '../../cluster/catalog/names.ts';
import {
  type ArchiveChoice,
  type GroupState,
  isPresent,
  type OwnSubject,
  type RecoveryPlan,
  stateIn,
  type Subject,
} from '../../cluster/databases/recovery-plan.ts';
import { timeText } from '../../database/history/moment.ts';
import { namesAfter, type PlannedName } from './names.ts';

/** What becomes of a volume or database. */
export type Outcome =
  | 'continues'
  | 'goes back'
  | 'from archive'
  | 'dropped'
  | 'empty'
  | 'left out'
  | 'unproven'
  | 'undecided';

/** One row of the printed plan. */
export interface PlanLine extends Pick<Subject, 'kind' | 'name'> {
  readonly outcome: Outcome;
  /** The time of the last commit in its state, in RFC 3339. */
  readonly time: string | null;
  /** The database itself, or the metadata and then each SQLite file. */
  readonly states: readonly GroupState[];
  readonly givenUp: readonly string[];
}

/** Returns the lines, volumes first. */
export function linesOf({ own, comparison, keepsUnproven }: RecoveryPlan): PlanLine[] {
  const choices = new Map(comparison?.choices.map((choice) => [choice.lineage, choice]));
  const names = comparison && namesAfter(own, comparison);
  const lines: PlanLine[] = [];
  for (const subject of own) {
    const choice = choices.get(subject.lineage);
    choices.delete(subject.lineage);
    const ownLine = ownLineOf(subject, keepsUnproven);
    const line = choice === undefined ? ownLine : chosenLineOf(choice, ownLine);
    lines.push(named({ ...line, name: subject.name }, names?.get(subject.lineage)));
  }
  for (const choice of choices.values())
    lines.push(named(chosenLineOf(choice, null), names?.get(choice.lineage)));
  return lines.sort((a, b) => b.kind.localeCompare(a.kind) || (a.name < b.name ? -1 : 1));
}

/** Returns what becomes of a subject that comes from the node. */
export function ownOutcomeOf(subject: OwnSubject, keepsUnproven: boolean): Outcome {
  const { kind, name, state, losesRestore = false } = subject;
  if (typeof state !== 'string')
    return isPresent(state) && !losesRestore ? 'continues' : 'goes back';
  if (kind === 'volume') return keepsUnproven && state !== 'unfinished' ? 'unproven' : 'left out';
  if (state === 'unusable') return 'left out';
  return name === MAIN ? 'empty' : 'dropped';
}

const LACKS = {
  'not received': 'this node has no consistent state of it',
  unusable: 'this node cannot use its copy',
  unfinished: 'its creation has not ended on this node',
};

function ownLineOf(subject: OwnSubject, keepsUnproven: boolean): PlanLine {
  const { kind, name, group, state } = subject;
  const outcome = ownOutcomeOf(subject, keepsUnproven);
  if (typeof state === 'string')
    return { kind, name, outcome, time: null, states: [], givenUp: [LACKS[state]] };
  const states = state.states.map(({ group, index }) => ({ group, index }));
  const hasLastGroup = state.states[0].group === group && subject.losesRestore !== true;
  const later = hasLastGroup ? 'later writes' : 'its last load, restore or fork';
  const givenUp = outcome === 'continues' ? [] : [`${later}, which this node has only in part`];
  return { kind, name, outcome, time: timeOf(stateIn(subject)?.clockMs ?? 0), states, givenUp };
}

function chosenLineOf(choice: ArchiveChoice, own: PlanLine | null): PlanLine {
  const { kind, name, change, source, otherPast, states, warning } = choice;
  const time = timeOf(choice.clockMs);
  const until = own?.time ?? 'its first write';
  const isLeftOut = own?.outcome === 'left out' || own?.outcome === 'unproven';
  const data = isLeftOut ? "the node's left-out files" : `the node's data until ${until}`;
  const ofNode = own === null ? "the node's drop" : data;
  const ofArchive = `the archive's ${change === 'drop' ? 'drop at' : 'data until'} ${time}`;
  const kept = `, kept as ${otherPast}`;
  if (source === 'undecided')
    return {
      kind,
      name,
      outcome: source,
      time: null,
      states: [],
      givenUp: [`${ofNode}, or ${ofArchive}`],
    };
  if (source === 'node') {
    const line = own ?? { kind, name, outcome: 'dropped', time: null, states: [], givenUp: [] };
    return { ...line, givenUp: [...line.givenUp, ofArchive + (change === 'drop' ? '' : kept)] };
  }
  const givenUp = [
    ...(otherPast === null ? [] : [ofNode + (own === null || isLeftOut ? '' : kept)]),
    ...(warning === null ? [] : ['later changes, which the archive has only in part']),
  ];
  return {
    kind,
    name,
    outcome: change === 'drop' ? 'dropped' : 'from archive',
    time,
    states,
    givenUp,
  };
}

function named(line: PlanLine, planned: PlannedName | undefined): PlanLine {
  if (planned === undefined) return line;
  const { name, wanted } = planned;
  const lostName = name === wanted ? [] : [`the name ${wanted}, which another database has`];
  return { ...line, name, givenUp: [...line.givenUp, ...lostName] };
}

function timeOf(clockMs: number): string | null {
  return clockMs === 0 ? null : timeText(clockMs);
}
