/** Deliberate bugs in the health check, the versions and the orders of an application. */

import type { Bug } from '../bug.ts';

const CANDIDACY = 'application/supervisor/candidacy.ts';
const HEALTH = 'application/supervisor/health.ts';
const INSTALLATION = 'application/supervisor/installation.ts';
const ORDERS = 'application/supervisor/next-orders.ts';
const SUPERVISOR = 'application/supervisor/supervisor.ts';
const TRANSITIONS = 'cluster/catalog/application-transitions.ts';

/** The bugs, by name. */
export const LIFECYCLE_BUGS: Readonly<Record<string, Bug>> = {
  'lifecycle: an older version may start': {
    story: 'script/late-claim',
    edits: [[CANDIDACY, 'obstacleOf(installed, orders.version)', 'obstacleOf(installed, null)']],
  },
  'lifecycle: versions are compared as text': {
    story: 'script/late-claim',
    edits: [['base/pure/app-versions.ts', 'areNumbers ?', 'false ?']],
  },
  'lifecycle: a claim ignores newer orders': {
    story: 'script/late-claim',
    edits: [[TRANSITIONS, '`(revision = ?', '`(true OR revision = ?']],
  },
  'lifecycle: misses a deployment before the start': {
    story: 'script/late-deployment',
    edits: [[SUPERVISOR, ' || installed.version !== version', '']],
  },
  'lifecycle: a slow inspection is an obstacle': {
    story: 'script/slow-single-node',
    edits: [[INSTALLATION, 'extendedMs(OVERDUE_MS, this.#parts.node)', '10_000']],
  },
  'lifecycle: a report waits for a slow inspection': {
    story: 'script/slow-inspection',
    edits: [[INSTALLATION, 'INSPECT_MS, this.inspect()', 'OVERDUE_MS, this.inspect()']],
  },
  'lifecycle: a hanging inspection keeps the term': {
    story: 'script/hung-inspection',
    edits: [[SUPERVISOR, 'installed = this.#isAlone', 'installed = true']],
  },
  'lifecycle: a starved node repeats its warning': {
    story: 'script/starved',
    edits: [['replication/host/starvation-watch.ts', ' && late.length === 0', '']],
  },
  'lifecycle: a stopping node reads its closed catalog': {
    story: 'script/quiet-stop',
    edits: [
      ['replication/host/open-node.ts', 'onClosing?.();', 'await undo.run(); onClosing?.();'],
    ],
  },
  'lifecycle: a move ends a stop': {
    story: 'script/stopped-move',
    edits: [[ORDERS, "kind === 'move' && orders.isStopped", 'false']],
  },
  'lifecycle: a move ignores its target': {
    story: 'lifecycle/calm',
    edits: [[CANDIDACY, '(orders.target ?? node.id) !== node.id', 'false']],
  },
  'lifecycle: a move to the active node may end anywhere': {
    story: 'script/lost-target',
    edits: [['application/supervisor/control.ts', 'request.node ?? next.target', 'next.target']],
  },
  'lifecycle: a move goes to a blocked node': {
    story: 'lifecycle/calm',
    edits: [[ORDERS, "(request.allowsOlder && obstacle.kind === 'version')", 'true']],
  },
  'lifecycle: the old copy counts as restarted': {
    story: 'lifecycle/calm',
    edits: [[ORDERS, 'revision === orders.revision && state', 'state']],
  },
  'lifecycle: a standby looks only when asked': {
    story: 'lifecycle/calm',
    edits: [[SUPERVISOR, 'watching.spawn(this.installation.watch(watching.signal));', '']],
  },
  'lifecycle: a started copy is active': {
    story: 'lifecycle/calm',
    edits: [[HEALTH, "check === null ? 'serving' : 'starting'", "'serving'"]],
  },
  'lifecycle: a copy that ends is active': {
    story: 'lifecycle/calm',
    edits: [[SUPERVISOR, "this.#activity = { kind: 'stopping' };", '']],
  },
  'lifecycle: a long start counts as serving': {
    story: 'lifecycle/calm',
    edits: [[HEALTH, 'this.#check === null ?', 'true ?']],
  },
  'lifecycle: blames the copy for a lost majority': {
    story: 'script/cut-off-probe',
    edits: [[SUPERVISOR, 'this.#activity.health.excuse()', 'void 0']],
  },
};
