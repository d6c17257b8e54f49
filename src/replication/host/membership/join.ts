import { decodeText, encodeText } from '../../../base/pure/bytes.ts';
import type { ClusterId } from '../../../base/pure/ids.ts';
import { ROLES } from '../../../base/pure/role.ts';
import type { Member } from '../../raft/config.ts';
import { memberOf } from './member.ts';

/** The response to a successful join request. */
export interface JoinAnswer {
  readonly cluster: ClusterId;
  readonly members: readonly Member[];
}

/** A join request: the new member and its credentials (null for none). */
export interface Joining {
  readonly member: Member;
  readonly joinAs: string | null;
}

/** The unvalidated fields of a JSON request or response. */
export interface Fields {
  readonly [name: string]: unknown;
}

/** Encodes a join request as JSON. `joinAs` holds the credentials, as `user:password`. */
export function encodeJoin(member: Member, joinAs: string | null): Uint8Array {
  return encodeText(JSON.stringify({ version: 1, member, joinAs }));
}

/** Parses a join request. Returns null if it is malformed. */
export function joiningIn({ version, member, joinAs }: Fields): Joining | null {
  if (version !== 1 || !isMember(member) || member.role === 'leaving') return null;
  return { member: memberOf(member), joinAs: typeof joinAs === 'string' ? joinAs : null };
}

/** Encodes the response to a successful join request. */
export function encodeJoinAnswer(answer: JoinAnswer): Uint8Array {
  return encodeText(JSON.stringify({ version: 1, ...answer }));
}

/** Decodes a join response. Returns null if it is malformed. */
export function decodeJoinAnswer(body: Uint8Array): JoinAnswer | null {
  const { version, cluster, members } = parseFields(body);
  if (version !== 1 || typeof cluster !== 'string' || !Array.isArray(members)) return null;
  return members.every(isMember) ? { cluster, members: members.map(memberOf) } : null;
}

/** Parses a JSON object. Returns an empty object for any other input. */
export function parseFields(body: Uint8Array): Fields {
  try {
    const parsed: unknown = JSON.parse(decodeText(body));
    return isRecord(parsed) ? parsed : {};
  } catch {
    // Invalid JSON: the caller will report the missing fields.
    return {};
  }
}

function isRecord(value: unknown): value is Fields {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

function isMember(value: unknown): value is Member {
  if (!isRecord(value)) return false;
  // `clientAddress` may be empty: a node does not have to listen for clients.
  const { role, zone } = value;
  return (
    typeof value['clientAddress'] === 'string' &&
    [...ROLES, 'leaving'].some((known) => known === role) &&
    typeof zone === 'string' &&
    ['id', 'incarnation', 'peerAddress'].every(
      (field) => typeof value[field] === 'string' && value[field] !== '',
    )
  );
}
