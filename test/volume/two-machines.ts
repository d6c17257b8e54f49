/** Two machines that run an application on the volume `data`, and a witness. */

import { mkdirSync } from 'node:fs';
import path from 'node:path';

import type { NodeSpec } from '../../src/cli/processes.ts';
import { STABLE_LEADER } from '../fault/cluster.ts';
import type { Network } from '../fault/network.ts';
import { IDLE } from './volume-test.ts';

/** The index of the witness among the nodes. */
export const WITNESS = 2;

/** `Network` mounts this folder for the test alone, so a killed node's mount needs no cleanup. */
const HOMES = '/run/netns/homes';

/** Returns the three nodes. `words` end the command line of `run`. */
export function specsIn(
  network: Network,
  directory: string,
  words: readonly string[] = ['--', ...IDLE],
): NodeSpec[] {
  const specs = network.specs(directory);
  const founders = specs.slice(0, WITNESS).map(({ peer }) => peer);
  const common = ['--join', founders.join(), '--cluster-secret', 'test', '--allow-anonymous'];
  common.push(...STABLE_LEADER);
  return specs.map((spec, at) => {
    if (at === WITNESS)
      return { ...spec, args: [...common, '--role', 'witness', '--memory', '256MiB'] };
    const home = homeOf(at);
    mkdirSync(home, { recursive: true });
    return {
      ...spec,
      command: 'run',
      prefix: [...spec.prefix, 'env', '-C', home],
      args: [...common, '--bootstrap-expect', '2', '--volume', 'data', ...words],
    };
  });
}

/** Returns the folder at which a machine mounts the volume. */
export function volumeOf(at: number): string {
  return path.join(homeOf(at), 'data');
}

function homeOf(at: number): string {
  return path.join(HOMES, `home-${at}`);
}
