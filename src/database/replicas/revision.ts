/**
 * A revision names the state that a replica has: `1.INDEX.PAGES.PROOF`. The proof is a hash of the
 * cluster, the group, the state's digest and both numbers. So a revision is the same on every node,
 * and is not accepted by another database, after a restore, or by a log that repeats its index.
 */

import { hash } from 'node:crypto';

import type { Index } from '../../replication/raft/entry.ts';

/** The numbers in a revision. */
export interface Revision {
  readonly index: Index;
  readonly pageCount: number;
}

/** Returns the revision of a state. `origin` names the cluster and the group. */
export function revisionOf(origin: string, digest: string, { index, pageCount }: Revision): string {
  const numbers = `1.${index}.${pageCount}`;
  return `${numbers}.${hash('sha256', `${origin} ${digest} ${numbers}`).slice(0, 32)}`;
}

/** Returns the numbers that `text` claims, without checking them, or null if it is malformed. */
export function parseRevision(text: string): Revision | null {
  const [, index, pageCount] = /^1\.(\d{1,15})\.(\d{1,10})\.[0-9a-f]{32}$/.exec(text) ?? [];
  return index === undefined ? null : { index: Number(index), pageCount: Number(pageCount) };
}
