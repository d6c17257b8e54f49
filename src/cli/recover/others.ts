/** Asks the other members of a survivor's cluster what they have. */

import { clientUrl } from '../../base/pure/address.ts';
import type { NodeLogs } from '../../cluster/local/node-logs.ts';
import { type OtherMember, otherMemberOf } from '../../node/recovery/decision.ts';
import type { Member } from '../../replication/raft/config.ts';
import { portFor } from '../connect.ts';
import type { AccessOptions } from '../options/access.ts';

/** A node that takes longer counts as lost. */
const ANSWER_MS = 5000;

/** Returns what is at the address of each other member. */
export function askOthers(own: NodeLogs, access: AccessOptions): Promise<OtherMember[]> {
  const others = own.config.members.filter(({ id }) => id !== own.id);
  const isSecure = own.config.members.some((one) => one.id === own.id && hasTls(one));
  const asked = others.map(async (member): Promise<OtherMember> => {
    const { id, clientAddress } = member;
    const url = clientUrl(clientAddress);
    // The login must not travel without the encryption that this node has.
    const login = isSecure && !hasTls(member) ? { token: null, user: null } : {};
    const answer = clientAddress === '' ? null : await askLogs({ ...access, ...login, url });
    if (typeof answer === 'string') return { id, kind: 'unknown', reason: answer };
    return otherMemberOf(own, member, answer);
  });
  return Promise.all(asked);
}

/** Returns the logs of a node, or why it does not tell them. Null if no member answers. */
export async function askLogs(access: AccessOptions): Promise<NodeLogs | string | null> {
  await using port = portFor({ ...access, discover: false });
  const outcome = await port.ask(null, '/debug/logs', ANSWER_MS);
  if (outcome.kind !== 'answered') {
    const { code = '' } = outcome.reason as NodeJS.ErrnoException;
    return /CERT|^UNABLE_TO_/.test(code) ? 'give --ca, and --cert if it needs one' : null;
  }
  const { status, text } = outcome;
  if (status === 401 || status === 403) return 'give --user or --token';
  if (status === 404) return 'it runs an older release';
  // A new node or another program may have the address now.
  return status === 200 && text.startsWith('{"id":') ? (JSON.parse(text) as NodeLogs) : null;
}

function hasTls({ clientAddress }: Member): boolean {
  return clientUrl(clientAddress).startsWith('https:');
}
