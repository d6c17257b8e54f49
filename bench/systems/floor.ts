import path from 'node:path';

import { Child } from '../child.ts';
import type { Contender } from '../rounds.ts';
import type { ServerNode } from './cluster.ts';
import type { FloorQuestion } from './floor-process.ts';

const PROCESS = new URL('./floor-process.ts', import.meta.url);

/**
 * Starts three servers that only make the system calls of a request, which shows the limit of this
 * machine for Node. They imitate single inserts and point reads at the leader.
 */
export async function startFloor(
  directory: string,
  resources: AsyncDisposableStack,
): Promise<Contender> {
  const start = async (name: string, followers: readonly ServerNode[]): Promise<ServerNode> => {
    const child = resources.use(new Child<FloorQuestion, number>(name, PROCESS));
    const followerPorts = followers.map(({ target }) => target.port);
    const port = await child.ask({ journal: path.join(directory, name), followerPorts });
    return { target: { host: '127.0.0.1', port }, pid: child.pid };
  };
  const followers = [await start('floor-2', []), await start('floor-3', [])];
  const roles = { leader: await start('floor-1', followers), followers };
  return {
    name: 'floor',
    acknowledged: { person: 0, batch: 0, uncertain: false },
    roles: () => Promise.resolve(roles),
    runs: ({ role, operation: { kind } }) =>
      role === 'leader' && (kind === 'insert' || kind === 'point-read'),
  };
}
