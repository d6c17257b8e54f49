/** Deliberate bugs in the health check, the versions and the orders of an application. */

import type { Edit } from '../bugs.ts';

const CANDIDACY = 'cluster/application/candidacy.ts';
const HEALTH = 'cluster/application/health.ts';
const ORDERS = 'cluster/application/next-orders.ts';
const SUPERVISOR = 'cluster/application/supervisor.ts';
const TRANSITIONS = 'cluster/catalog/application-transitions.ts';

/** The edits of each bug, by its name. */
export const LIFECYCLE_BUGS: Readonly<Record<string, readonly Edit[]>> = {
  'lifecycle: an older version may start': [
    [CANDIDACY, 'obstacleOf(installed, orders.version)', 'obstacleOf(installed, null)'],
  ],
  'lifecycle: versions are compared as text': [
    ['cluster/application/versions.ts', 'areNumbers ?', 'false ?'],
  ],
  'lifecycle: a claim ignores newer orders': [
    [TRANSITIONS, "'revision = ?1 AND version IS ?2'", "'true'"],
  ],
  'lifecycle: misses a deployment before the start': [
    [SUPERVISOR, ' || installed.version !== version', ''],
  ],
  'lifecycle: a move ends a stop': [[ORDERS, "kind === 'move' && orders.isStopped", 'false']],
  'lifecycle: a move ignores its target': [
    [CANDIDACY, '(orders.target ?? node.id) !== node.id', 'false'],
  ],
  'lifecycle: a move goes to a blocked node': [
    [ORDERS, "(request.allowsOlder && obstacle.kind === 'version')", 'true'],
  ],
  'lifecycle: the old copy counts as restarted': [
    [ORDERS, 'revision === orders.revision && state', 'state'],
  ],
  'lifecycle: a standby looks only when asked': [
    [SUPERVISOR, 'void this.installation.watch(ended.signal);', ''],
  ],
  'lifecycle: a started copy is active': [
    [HEALTH, "check === null ? 'serving' : 'starting'", "'serving'"],
  ],
  'lifecycle: a copy that ends is active': [
    [SUPERVISOR, "this.#activity = { kind: 'stopping' };", ''],
  ],
  'lifecycle: a long start counts as serving': [[HEALTH, 'this.#check === null ?', 'true ?']],
  'lifecycle: blames the copy for a lost majority': [
    [SUPERVISOR, 'this.#activity.health.excuse()', 'void 0'],
  ],
};
