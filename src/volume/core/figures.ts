/** What a mount counts for its operator. */

import type { Usage } from './protocol.ts';

/** The kinds of file calls. A `commit` is the call that completes one in a SQLite database. */
export const CALL_KINDS = [
  'commit',
  'write',
  'sync',
  'close',
  'create',
  'remove',
  'rename',
  'attributes',
  'open',
  'read',
  'list',
  'stat',
  'other',
] as const;

/** One of `CALL_KINDS`. */
export type CallKind = (typeof CALL_KINDS)[number];

/** The parts of `Usage` that are shown beside their limits, each with its label in the metrics. */
export const RESOURCES = {
  bytes: 'bytes',
  inodes: 'files',
  databases: 'databases',
  xattrBytes: 'xattr_bytes',
} as const;

/** An amount of each resource. */
export type ResourceAmounts = Pick<Usage, keyof typeof RESOURCES>;

/** The keys of `RESOURCES`. */
export const RESOURCE_KEYS = Object.keys(RESOURCES) as readonly (keyof ResourceAmounts)[];

/** What a volume holds, and the calls since it was mounted. */
export interface MountFigures {
  readonly usage: ResourceAmounts;
  readonly calls: Readonly<Partial<Record<CallKind, number>>>;
}
