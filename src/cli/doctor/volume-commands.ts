/** Checks the commands of `quorlite volume mount`, by the metrics of their nodes. */

import type { CommandReport } from '../../volume/service/command-reports.ts';
import { type Finding, judge } from './finding.ts';
import { samplesOf } from './metrics.ts';
import type { Observation } from './observe.ts';

interface CommandSighting {
  readonly node: string;
  readonly volume: string;
  readonly state: string;
}

/** Reports the standbys that could not take a volume over, and the commands that do not serve. */
export function judgeCommands(seen: readonly Pick<Observation, 'metrics' | 'status'>[]): Finding[] {
  const commands = seen.flatMap(({ metrics, status }) =>
    samplesOf(metrics, 'volume_commands').map(({ labels: { volume, state } }) => ({
      node: status.store.node_id,
      volume: String(volume),
      state: String(state),
    })),
  );
  const byVolume = Map.groupBy(commands, ({ volume }) => volume);
  return [...byVolume].flatMap((entry) => [...judgeVolume(...entry)]);
}

function* judgeVolume(volume: string, commands: readonly CommandSighting[]): Generator<Finding> {
  const nodesIn = (wanted: CommandReport['state']): string[] =>
    commands.filter(({ state }) => state === wanted).map(({ node }) => node);
  const advice = 'For the reason, run: quorlite volume status';
  const subject = `The command on the volume ${volume}`;
  const ready = nodesIn('ready');
  // A worker without a version is blocked until the server beside it has started.
  const blocked = nodesIn('blocked').filter((node) => !ready.includes(node));
  if (blocked.length > 0) {
    const standbys = `Ready to take over: ${ready.join(', ') || 'no node'}`;
    const isDown = commands.every(({ state }) => state === 'blocked');
    yield judge('takeover', `${subject} cannot start on ${blocked.join(', ')}. ${standbys}`, [
      true,
      isDown ? 'error' : 'warning',
      advice,
    ]);
  }
  for (const node of [...nodesIn('starting'), ...nodesIn('unhealthy')])
    yield judge('health', `${subject} does not answer its health check on ${node}`, [
      true,
      'warning',
      advice,
    ]);
}
