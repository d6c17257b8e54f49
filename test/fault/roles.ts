import { findFreePorts } from '../../src/base/net/free-ports.ts';
import type { Role } from '../../src/base/pure/role.ts';
import { localCluster, type NodeSpec } from '../../src/cli/processes.ts';
import { STABLE_LEADER } from './cluster.ts';

/** Gives each node its role. The voters, which must come first, create the cluster. */
export function withRoles(specs: readonly NodeSpec[], roles: readonly Role[]): NodeSpec[] {
  const voters = specs.filter((_, at) => roles[at] === 'voter');
  return specs.map((spec, at) => {
    const args = spec.args.filter(
      (_, place) =>
        ![place, place - 1].some((one) => /^--(join|bootstrap-expect)$/.test(spec.args[one] ?? '')),
    );
    const role = roles[at] ?? 'voter';
    const own = role === 'voter' ? ['--bootstrap-expect', `${voters.length}`] : ['--role', role];
    return { ...spec, args: [...args, ...own, '--join', voters.map(({ peer }) => peer).join()] };
  });
}

/** Returns a function that plans loopback nodes with these roles. */
export function specsWithRoles(roles: readonly Role[]) {
  return async (directory: string): Promise<NodeSpec[]> => {
    const ports = await findFreePorts(2 * roles.length);
    return withRoles(localCluster({ directory, ports, args: STABLE_LEADER }), roles);
  };
}
