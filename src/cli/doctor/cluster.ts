import type { NodeInfo } from '../../sdk/remote/administration.ts';
import { askAny } from '../cluster/members.ts';
import { connectTo, type Destination, memberAt, withPassword } from '../connect.ts';
import type { AccessOptions } from '../options/access.ts';
import { examine } from './examine.ts';
import { attempt, type Finding } from './finding.ts';
import { type Observation, observe, observeThrough } from './observe.ts';

const UNCHECKED =
  "The node was not checked. Run this command in the nodes' network, or fix --http-advertise.";

/** `quorlite doctor cluster`: gets the member list from one node, then checks each member. */
export async function checkCluster(options: AccessOptions): Promise<readonly Finding[]> {
  // Asks for the password once, not for each node.
  const destination = await withPassword({ ...options, discover: false });
  const advice =
    'Use the URL of a running node, and a --user or --token with the "status" permission.';
  return attempt({ level: 'error', check: 'address', advice }, async () => {
    await using port = await connectTo(destination);
    const { findings } = await examine({
      members: await port.administration.nodes(),
      json: (target, timeoutMs) => askAny(port, target, timeoutMs),
      observe: (member) =>
        observeAt(member, destination).catch(async (error: unknown) => {
          const relayed = await observeThrough(port, member);
          if (relayed === null) throw error;
          return relayed;
        }),
      advice: UNCHECKED,
    });
    return findings;
  });
}

async function observeAt({ id, url }: NodeInfo, destination: Destination): Promise<Observation> {
  await using port = await connectTo(memberAt(destination, url));
  const observation = await observe(port);
  const answering = observation.status.store.node_id;
  if (answering === id) return observation;
  throw new Error(`The node advertises ${url}, but node ${answering} answers there`);
}
