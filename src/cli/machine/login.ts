import { loadSecrets } from '../../base/net/cluster-secrets.ts';
import { messageOf } from '../../base/pure/errors.ts';
import { silentLogger } from '../../base/pure/logger.ts';
import { machineTokenOf } from '../../cluster/users/machine-token.ts';
import { withRemedy } from '../failure.ts';
import type { AccessOptions } from '../options/access.ts';
import { findMachine, type InstalledMachine, mayRead } from './installed.ts';

const IF_REFUSED =
  "The node refuses this machine's login. If it still runs release 0.5, restart it, or give --user";

/** Runs a client command with `withMachineLogin`, and explains a refusal of that login. */
export async function runAsClient<V extends AccessOptions>(
  given: V,
  run: (options: V) => Promise<number>,
): Promise<number> {
  const options = withMachineLogin(given);
  try {
    return await run(options);
  } catch (error) {
    const isRefused = options.token !== given.token && messageOf(error).includes('unknown token');
    throw withRemedy(error, isRefused, IF_REFUSED);
  }
}

/**
 * Fills in the installed node's address, its CA and the machine's login, where the user has given
 * none. With a given URL it changes nothing, so the login goes only to the machine's own cluster.
 */
export function withMachineLogin<V extends AccessOptions>(given: V): V {
  const machine = given.url === null ? findMachine() : null;
  if (machine === null) return given;
  const { setting } = machine;
  const address = setting('httpAdvertise') ?? setting('http');
  if (address === null) return given;
  const cert = setting('httpCert');
  const hasOwnCa = cert === setting('peerCert') && given.ca === null && !given.insecure;
  const needsCert = setting('httpVerifyClient') === 'true' && given.cert === null;
  return {
    ...given,
    url: `${cert === null ? 'http' : 'https'}://${address}`,
    ...(hasOwnCa && { ca: setting('peerCa') }),
    ...(needsCert && { cert, key: setting('httpKey') }),
    ...(given.user === null && given.token === null && { token: tokenOf(machine) }),
  };
}

function tokenOf({ setting }: InstalledMachine): string | null {
  const file = setting('clusterSecretFile');
  if (file === null || !mayRead(file)) return null;
  const { clusterSecrets } = loadSecrets({ secret: null, file }, silentLogger);
  return clusterSecrets === undefined ? null : machineTokenOf(clusterSecrets);
}
