/** What `quorlite.json` records of the clusters before and after that of its directory. */

import type { Address, ClusterId, Incarnation } from '../../base/pure/ids.ts';

/** A cluster remembers only its last predecessors, because all must fit into a handshake. */
export const PREDECESSORS_MAX = 16;

/** No later time can be printed as a date. */
const TIME_MS_MAX = 8.64e15;

/** A cluster that `quorlite recover` has replaced. */
export interface Predecessor {
  readonly cluster: ClusterId;
  /** The time of the recovery, in milliseconds since 1970. */
  readonly atMs: number;
  /** The recovered data directory, and the peer address that it had in that cluster. */
  readonly survivor: Incarnation;
  readonly address: Address;
}

/** A cluster that has replaced that of a data directory. */
export interface Successor {
  readonly cluster: ClusterId;
  /** The time of the replacement, in milliseconds since 1970. */
  readonly atMs: number;
  /** The time of the last write that the directory is known to have, or 0. */
  readonly lastWriteMs: number;
}

/** Whether a value from a file or a peer is a `Predecessor`. */
export function isPredecessor(value: unknown): value is Predecessor {
  const { cluster, atMs, survivor, address } = (value ?? {}) as Record<string, unknown>;
  return isId(cluster) && isId(survivor) && isTime(atMs) && typeof address === 'string';
}

/** Whether a value from a file is a `Successor`. */
export function isSuccessor(value: unknown): value is Successor {
  const { cluster, atMs, lastWriteMs } = (value ?? {}) as Record<string, unknown>;
  return isId(cluster) && isTime(atMs) && isTime(lastWriteMs);
}

function isId(value: unknown): boolean {
  return typeof value === 'string' && value !== '';
}

function isTime(value: unknown): boolean {
  return typeof value === 'number' && value >= 0 && value <= TIME_MS_MAX;
}
