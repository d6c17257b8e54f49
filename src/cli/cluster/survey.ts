/** Collects what `quorlite status` shows. The requests do not grow with the number of databases. */

import { messageOf } from '../../base/pure/errors.ts';
import type { NodeInfo } from '../../sdk/remote/administration.ts';
import { connectTo, type Destination, memberAt, portFor, urlsOf } from '../connect.ts';
import { type ApplicationSighting, sightApplication } from '../doctor/application.ts';
import { type AskJson, type Observation, observe, observeThrough } from '../doctor/observe.ts';
import { bestInformed, type RedundancySighting, sightRedundancy } from '../doctor/redundancy.ts';
import { askAny, membersOf } from './members.ts';

/** What a node says about itself, or why it could not be asked. */
export type Sighting =
  | { readonly kind: 'seen'; readonly observation: Observation }
  | { readonly kind: 'unseen'; readonly reason: string };

/** A member as another node sees it, and as it sees itself. */
export interface Surveyed {
  readonly member: NodeInfo;
  readonly sighting: Sighting;
}

/** The answers of all nodes. */
export interface Survey {
  readonly nodes: readonly Surveyed[];
  readonly databases: number;
  readonly application?: ApplicationSighting | null;
  readonly redundancy: RedundancySighting;
}

/** Nodes of release 0.3 ignore the limit, and leave out `total`. */
interface Session {
  readonly total?: number;
  readonly databases: readonly unknown[];
}

/**
 * Asks the given nodes for the members, and each member for its state. The password must be known.
 *
 * @throws {QuorliteError} if none of the given nodes answers
 */
export async function survey(destination: Destination, timeoutMs: number): Promise<Survey> {
  await using port = await connectTo(destination);
  // The given addresses work from here. Those that the nodes advertise may not.
  const given = Promise.all(
    urlsOf(destination).map((url) => sight({ ...destination, url }, timeoutMs)),
  );
  const members = await membersOf(port, timeoutMs);
  // Unlike `/databases`, this route needs no leader.
  const session = (await askAny(port, '/console/session?limit=1', timeoutMs)) as Session;
  const json: AskJson = (target, ms) => askAny(port, target, ms);
  const redundancy = sightRedundancy(json, timeoutMs);
  const isSecure = port.nodes.every((url) => url.startsWith('https:'));
  const advertised = async ({ id, url }: NodeInfo): Promise<Sighting> => {
    if (url === '') return { kind: 'unseen', reason: 'it has no HTTP address' };
    // The login must not travel without the encryption that the user has chosen.
    if (isSecure && !url.startsWith('https:')) return { kind: 'unseen', reason: 'it has no TLS' };
    const sighting = await sight(memberAt(destination, url), timeoutMs);
    const answering = idOf(sighting) ?? id;
    return answering === id ? sighting : { kind: 'unseen', reason: `${answering} answers there` };
  };
  const nodes = members.map(async (member): Promise<Surveyed> => {
    const sighting = await advertised(member);
    if (sighting.kind === 'seen') return { member, sighting };
    const own = (await given).find((one) => idOf(one) === member.id);
    if (own !== undefined) return { member, sighting: own };
    const observation = await observeThrough(port, member, timeoutMs);
    return { member, sighting: observation === null ? sighting : { kind: 'seen', observation } };
  });
  const surveyed = await Promise.all(nodes);
  const seen = surveyed.flatMap(({ sighting }) =>
    sighting.kind === 'seen' ? sighting.observation : [],
  );
  return {
    nodes: surveyed,
    databases: session.total ?? session.databases.length,
    application: await sightApplication(json, seen),
    redundancy: bestInformed(await redundancy, seen),
  };
}

async function sight(destination: Destination, timeoutMs: number): Promise<Sighting> {
  try {
    await using port = portFor(destination);
    return { kind: 'seen', observation: await observe(port, timeoutMs) };
  } catch (error) {
    return { kind: 'unseen', reason: messageOf(error) };
  }
}

function idOf(sighting: Sighting): string | null {
  return sighting.kind === 'seen' ? sighting.observation.status.store.node_id : null;
}
