import type {
  ProblemCheck,
  ProblemDefinition,
  ProblemEnding,
} from '../../src/base/pure/problems/definition.ts';
import { PROBLEMS } from '../../src/base/pure/problems/table.ts';
import { escaped, tableOf } from './markdown.ts';

type Row = readonly [kind: string, definition: ProblemDefinition];

/** What the operator does. Each is the name of a page of the runbook. */
type Task =
  | 'free-space'
  | 'bring-a-node-back'
  | 'save-the-data'
  | 'speed-up-a-node'
  | 'start-the-application'
  | 'mend-the-archive'
  | 'change-the-set-up'
  | 'mend-a-sidecar'
  | 'find-the-cause';

/** The headings, in the order of the page. */
const TITLES: Readonly<Record<Task, string>> = {
  'free-space': 'Free space',
  'bring-a-node-back': 'Bring a node back',
  'save-the-data': 'Save the data',
  'speed-up-a-node': 'Speed up a node',
  'start-the-application': 'Start the application',
  'mend-the-archive': 'Mend the archive, a backup or a sink',
  'change-the-set-up': 'Change the set-up',
  'mend-a-sidecar': 'Mend a sidecar',
  'find-the-cause': 'Find the cause',
};

const TASK_OF_CHECK: Readonly<Record<ProblemCheck, Task>> = {
  access: 'change-the-set-up',
  address: 'bring-a-node-back',
  application: 'start-the-application',
  archive: 'mend-the-archive',
  backup: 'mend-the-archive',
  certificate: 'change-the-set-up',
  clock: 'change-the-set-up',
  configuration: 'change-the-set-up',
  copy: 'bring-a-node-back',
  discovery: 'change-the-set-up',
  disk: 'speed-up-a-node',
  files: 'save-the-data',
  health: 'start-the-application',
  history: 'free-space',
  identity: 'save-the-data',
  kubernetes: 'start-the-application',
  leader: 'bring-a-node-back',
  memory: 'change-the-set-up',
  metrics: 'change-the-set-up',
  node: 'find-the-cause',
  placement: 'bring-a-node-back',
  processor: 'speed-up-a-node',
  queue: 'save-the-data',
  quorum: 'bring-a-node-back',
  recovery: 'save-the-data',
  redundancy: 'bring-a-node-back',
  restarts: 'start-the-application',
  restore: 'save-the-data',
  secret: 'change-the-set-up',
  setup: 'change-the-set-up',
  sidecar: 'mend-a-sidecar',
  sinks: 'mend-the-archive',
  space: 'free-space',
  sql: 'save-the-data',
  sync: 'speed-up-a-node',
  takeover: 'start-the-application',
  version: 'change-the-set-up',
  volume: 'change-the-set-up',
  watchdog: 'change-the-set-up',
};

const HEAD = ['kind', 'level', 'check', 'what is wrong', 'what to do', 'it ends when'];

/** Returns docs/reference/problems.md. */
export function problemsPage(): string {
  const all = Object.entries(PROBLEMS).toSorted(([a], [b]) => (a < b ? -1 : 1));
  const byTask = Map.groupBy(all, ([, definition]): string => taskOf(definition));
  return [
    '# Problems',
    '',
    '<a id="errors"></a><a id="warnings"></a>',
    '',
    'A problem is a state that you should act on. ' +
      '[Monitoring](../guide/monitoring.md) says where problems appear.',
    'An error needs action now, and a warning can wait for working hours.',
    'A report in `quorlite doctor cluster` or in the log may have a more exact remedy.',
    '',
    'A [loss](../guide/monitoring.md#losses) of data stays until you dismiss it. ' +
      'If a kind can end without a correction, its row says why it is no loss.',
    'No node can see the kinds with a †, so only `status`, `doctor` and the console show them.',
    '',
    ...Object.entries(TITLES).flatMap(([task, title]) => [
      `## ${title}\n`,
      `[The runbook](../runbook/${task}.md) has the steps for the alerts of this group.\n`,
      tableOf(HEAD, (byTask.get(task) ?? []).map(cellsOf)),
    ]),
  ].join('\n');
}

/** A check can cover several tasks, as `volume` does. So the kind's page and its end come first. */
function taskOf({ page, ends, check }: ProblemDefinition): Task {
  if (page === 'disk-full.md' || page === 'disk-space.md') return 'free-space';
  const name = page?.replace(/\.md$/, '') ?? '';
  if (isTask(name)) return name;
  return ends.by === 'dismissal' ? 'save-the-data' : TASK_OF_CHECK[check];
}

function isTask(name: string): name is Task {
  return Object.hasOwn(TITLES, name);
}

function cellsOf([kind, { isSeenByClient, level, check, title, remedy, ends }]: Row): string[] {
  const name = `\`${kind}\`${isSeenByClient ? ' †' : ''}`;
  return [name, level, `\`${check}\``, ...[title, remedy, endOf(ends)].map(escaped)];
}

function endOf(ends: ProblemEnding): string {
  if (ends.by === 'dismissal') return 'you dismiss it';
  if (ends.by === 'cause') return ends.when;
  if (ends.by === 'lapse') return `${ends.when}. ${ends.whyNoLoss}`;
  return `it has not recurred for ${durationText(ends.afterMs / 1000)}. ${ends.whyNoLoss}`;
}

function durationText(seconds: number): string {
  if (seconds % 3600 === 0) return `${seconds / 3600} h`;
  return seconds % 60 === 0 ? `${seconds / 60} min` : `${seconds} s`;
}
