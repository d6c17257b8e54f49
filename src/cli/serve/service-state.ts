/** What a node tells its service manager, and when its start counts as complete. */

import type { Application } from '../../application/supervisor/application.ts';
import { messageOf } from '../../base/pure/errors.ts';
import { isExternal, nullIf } from '../../base/system/failures.ts';
import type { AssembledNode } from '../../node/assemble.ts';
import { syncProblemOf } from '../../server/admin/health-routes.ts';

/** How far a node is, with a line for `systemctl status`. */
export interface ServiceState {
  readonly kind: 'no cluster' | 'no majority' | 'behind' | 'application starts' | 'ready';
  readonly text: string;
}

/**
 * How long each state delays the end of the start. Whoever waits for that may go on to stop the
 * next machine, so a node that is behind never counts. But the next machine may also be yet to
 * start, so a node without peers must count.
 */
const PATIENCE_MS: Readonly<Record<ServiceState['kind'], number>> = {
  'no cluster': 5000,
  'no majority': 15_000,
  behind: Infinity,
  'application starts': 60_000,
  ready: 0,
};

const SYNC_MS = 5000;

/** Whether a start is complete when a node has been in a state for `lastedMs`. */
export function isStartComplete(kind: ServiceState['kind'], lastedMs: number): boolean {
  return lastedMs >= PATIENCE_MS[kind];
}

/** Only a node that `isStarting` asks other nodes, or wakes a database. Never rejects. */
export async function observeService(
  { application, database, databases }: AssembledNode,
  { hasCommand, isStarting }: { readonly hasCommand: boolean; readonly isStarting: boolean },
): Promise<ServiceState> {
  if (application.contact === 'no cluster')
    return { kind: 'no cluster', text: 'Waiting for the other nodes, to form or join a cluster' };
  if (application.contact === 'no majority')
    return { kind: 'no majority', text: 'Waiting for a majority of the voters' };
  try {
    const lag = isStarting ? await syncProblemOf(database, databases, SYNC_MS) : null;
    const problem = database.readiness().reason ?? lag;
    if (problem !== null) return { kind: 'behind', text: `Not ready: ${problem}` };
    if (!hasCommand) return { kind: 'ready', text: 'Ready' };
    if (application.instance === null)
      return { kind: 'behind', text: 'Preparing to run the application' };
    if (isStarting && (await isAboutToServe(application)))
      return { kind: 'application starts', text: 'Waiting for the application to start' };
    return { kind: 'ready', text: `Ready. ${describe(application)}` };
  } catch (error) {
    return { kind: 'behind', text: `Not ready: ${messageOf(error)}` };
  }
}

async function isAboutToServe({ activeNode, control, instance }: Application): Promise<boolean> {
  const active =
    activeNode === null ? instance : await control.reportOf(activeNode).catch(nullIf(isExternal));
  if (active === null || active.obstacle !== null || active.failing) return false;
  return active.state === 'starting' || active.state === 'standby';
}

function describe({ activeNode, instance, isStopped }: Application): string {
  if (instance?.obstacle) return `The application cannot start here: ${instance.obstacle.message}`;
  if (isStopped) return 'The application is stopped';
  if (instance !== null && instance.state !== 'standby') return `Application: ${instance.state}`;
  return activeNode === null ? 'No node runs the application' : `Standby for ${activeNode}`;
}
