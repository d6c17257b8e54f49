/** Joins what the nodes say of each volume. */

import {
  blockedCommandProblem,
  commandHealthProblemsOf,
  isCommandBlocked,
} from '../../base/pure/application-problems.ts';
import type { VolumeFigures } from '../../base/pure/node-figures.ts';
import type { Finding } from './finding.ts';
import { found } from './listed.ts';
import { isOlder, type Observation } from './observe.ts';

/** A volume, by the figures of the nodes that answer. */
export interface VolumeSighting {
  readonly volume: string;
  /** `NAMESPACE/CLAIM`, in Kubernetes. */
  readonly claim?: string;
  readonly state: 'mounted' | 'unmounted' | 'lost';
}

type VolumeOnNode = VolumeFigures & { readonly node: string };

/** A node that is cut off has an old catalog, so most of those that answer decide on a loss. */
export function sightVolumes(seen: readonly Observation[]): VolumeSighting[] {
  const older = seen.filter(isOlder).map(({ status }) => status.store.node_id);
  // An older node gives no figures, so what it holds counts as mounted.
  const isMounted = ({ shares, holder }: VolumeFigures): boolean =>
    shares !== null || (holder !== null && older.includes(holder));
  return [...byVolume(seen)].map(([volume, all]) => {
    const claim = all.find((one) => one.claim !== undefined)?.claim;
    const names = { volume, ...(claim !== undefined && { claim }) };
    if (2 * all.filter(({ lost }) => lost).length > all.length) return { ...names, state: 'lost' };
    return { ...names, state: all.some(isMounted) ? 'mounted' : 'unmounted' };
  });
}

/** Checks the commands of `volume mount`. A node knows its own, but not who else is ready. */
export function* judgeCommands(seen: readonly Observation[]): Generator<Finding> {
  for (const [volume, all] of byVolume(seen)) {
    for (const one of all)
      yield* commandHealthProblemsOf(one, one.node).map((problem) => found(problem, one.node));
    const blocked = all.filter(isCommandBlocked).map(({ node }) => node);
    if (blocked.length === 0) continue;
    const ready = all.filter(({ commands }) => commands.includes('ready')).map(({ node }) => node);
    const states = all.flatMap(({ commands }) => commands);
    const isDown = !seen.some(isOlder) && states.every((state) => state === 'blocked');
    const problem = blockedCommandProblem(volume, blocked);
    const message = `${problem.message}. Ready to take over: ${ready.join(', ') || 'no node'}`;
    yield found({ ...problem, message, level: isDown ? 'error' : 'warning' });
  }
}

function byVolume(seen: readonly Observation[]): Map<string, VolumeOnNode[]> {
  const all = seen.flatMap(({ status: { figures, store } }) =>
    (figures?.volumes ?? []).map((one) => ({ ...one, node: store.node_id })),
  );
  return Map.groupBy(all, ({ volume }) => volume);
}
