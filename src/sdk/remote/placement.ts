import type { PlacementControl, PlacementReport } from '../../base/pure/placement.ts';
import type { Send, Task } from './sender.ts';

const TIMEOUT_MS = 30_000;

/** Implements the commands on placement over HTTP. Each of them may be repeated. */
export function placementOf(send: Send): PlacementControl {
  const ask = async (method: Task['method'], target: string): Promise<PlacementReport> => {
    const { text } = await send({
      method,
      target,
      body: null,
      signal: null,
      timeoutMs: TIMEOUT_MS,
    });
    return JSON.parse(text) as PlacementReport;
  };
  return {
    report: () => ask('GET', '/placement'),
    drain: (node, { dryRun, undo } = {}) =>
      ask('POST', `/placement/drain${queryOf({ node, undo, dry_run: dryRun })}`),
    move: (name, to, { dryRun } = {}) => {
      const query = queryOf({ to: to.join(','), dry_run: dryRun });
      return ask('POST', `/databases/${encodeURIComponent(name)}/move${query}`);
    },
    rebalance: ({ dryRun } = {}) =>
      ask('POST', `/placement/rebalance${queryOf({ dry_run: dryRun })}`),
  };
}

/** A flag is on if it is present, so those that are off are left out. */
function queryOf(values: Readonly<Record<string, string | boolean | undefined>>): string {
  const parts = Object.entries(values).flatMap(([name, value]) => {
    if (typeof value === 'string') return `${name}=${encodeURIComponent(value)}`;
    return value === true ? name : [];
  });
  return parts.length === 0 ? '' : `?${parts.join('&')}`;
}
