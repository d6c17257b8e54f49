import type { NodeInfo } from '../../../sdk/remote/administration.ts';
import type { HttpPort } from '../../../sdk/remote/http-port.ts';
import { glanceAt } from '../cluster/moves.ts';
import { connectTo, type Destination, memberAt, withPassword } from '../connect.ts';
import type { AccessOptions } from '../options/access.ts';
import { judgeApplication, sightApplication } from './application.ts';
import { judgeArchive } from './archive.ts';
import { judgeBackground } from './background.ts';
import { attempt, type Finding, judge } from './finding.ts';
import { type Observation, observe, observeThrough } from './observe.ts';
import { judgePlacement, placementSeen } from './placement.ts';
import { judgeMembers, judgeNode, judgeSettings, judgeSidecar } from './rules.ts';

/** `quorlite doctor cluster`: gets the member list from one node, then checks each member. */
export async function checkCluster(options: AccessOptions): Promise<readonly Finding[]> {
  // Asks for the password once, not for each node.
  const destination = await withPassword({ ...options, discover: false });
  const advice =
    'Use the URL of a running node, and a --user or --token with the "status" permission.';
  return attempt({ level: 'error', check: 'address', advice }, async () => {
    await using port = await connectTo(destination);
    const members = (await port.administration.nodes()).toSorted((a, b) =>
      a.id.localeCompare(b.id),
    );
    const seen: Observation[] = [];
    const each = members
      .filter(({ reachable }) => reachable)
      .map(async (member) => {
        const findings = await checkMember(member, { destination, port }, (one) => seen.push(one));
        return findings.map((finding) => ({ ...finding, node: member.id }));
      });
    const findings = (await Promise.all(each)).flat();
    return [
      ...judgeMembers(members),
      ...judgeSettings(seen),
      ...judgeArchive(seen),
      ...judgeBackground(seen),
      ...(await checkPlacement(port, seen)),
      ...judgeApplication(await sightApplication(port, seen), seen),
      ...findings,
    ];
  });
}

/** The report needs a leader. Without one, the metrics still count the lacking copies. */
async function checkPlacement(
  port: HttpPort,
  seen: readonly Observation[],
): Promise<readonly Finding[]> {
  const counts = placementSeen(seen);
  if (counts === null) return [];
  return judgePlacement((await glanceAt(port)) ?? { ...counts, problems: [] });
}

function checkMember(
  member: NodeInfo,
  { destination, port }: { readonly destination: Destination; readonly port: HttpPort },
  onObserved: (observation: Observation) => void,
): Promise<readonly Finding[]> {
  const advice =
    "The node was not checked. Run this command in the nodes' network, or fix --http-advertise.";
  return attempt({ level: 'warning', check: 'address', advice }, async () => {
    if (member.url === '')
      return [
        judge('address', 'The node has HTTP disabled', [
          true,
          'unknown',
          'Enable HTTP so that this node can be checked.',
        ]),
      ];
    const observation = await observeAt(member, destination).catch(async (error: unknown) => {
      const relayed = await observeThrough(port, member);
      if (relayed === null) throw error;
      return relayed;
    });
    onObserved(observation);
    return [...judgeNode(observation), ...judgeSidecar(observation.status.sidecar)];
  });
}

async function observeAt({ id, url }: NodeInfo, destination: Destination): Promise<Observation> {
  await using port = await connectTo(memberAt(destination, url));
  const observation = await observe(port);
  const answering = observation.status.store.node_id;
  if (answering === id) return observation;
  throw new Error(`The node advertises ${url}, but node ${answering} answers there`);
}
