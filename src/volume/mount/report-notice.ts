import path from 'node:path';

import type { Logger } from '../../base/pure/logger.ts';
import { problemsOf } from '../../base/pure/problems/list.ts';
import { unprotectedProblem } from '../../base/pure/problems/views.ts';
import type { Notice } from '../core/protocol.ts';
import type { WaitRule } from '../core/wait-rule.ts';
import { bytesOfName } from '../tables/metadata-schema.ts';

const MISSING = {
  reason: 'the cluster lacks its database, so it cannot be opened',
  remedy:
    'Bring that back with quorlite database restore --force, restore the archive to an ' +
    'earlier time, ' +
    'or delete the file',
};

const DAMAGED = {
  reason: 'a part of it is damaged on this node, and no other node has supplied that part',
  remedy:
    'Start any node that is down. Otherwise replace the file from the archive; see: ' +
    'quorlite help file-system.md',
};

const EVENTS = {
  'host name':
    "A name, a link or a lock in a volume contains this machine's host name, or a container's " +
    'generated one, so the application may not find or accept it after a failover. Give all ' +
    'nodes the same --hostname. On an attached volume, run the application in a container with ' +
    'a fixed host name. You can instead delete a lock at the start of the command',
  'kept as bytes':
    'A SQLite file is replicated as bytes, which is slower, and SQL from outside cannot read it. ' +
    'A database needs plain pages of 4096 bytes, UTF-8, and free space of three times its size',
} as const;

const KINDS = {
  'no checksums': 'commit-without-checksums',
  'refused commit': 'commit-refused',
  repaired: 'database-corrected',
  unsynced: 'commit-unsynced',
} as const;

/** Where a notice comes from, and where it goes. */
export interface NoticeSite {
  /** Owns the problems, and ends them when it closes. */
  readonly store: { readonly name: string; readonly waits: { readonly rule: WaitRule } };
  /** Where the volume is mounted. */
  readonly folder: string;
  readonly logger: Logger;
}

/** Tells the operator what a mount has noticed about a file, as a problem or as an event. */
export function reportNotice(notice: Notice, { store, folder, logger }: NoticeSite): void {
  const { subject } = notice;
  // With another rule, the user has chosen that such commits do not wait.
  if (subject === 'unsynced' && store.waits.rule !== 'strict') return;
  const file = { volume: store.name, path: bytesOfName(notice.path).toString() };
  const fields = { path: path.join(folder, file.path) };
  const about = { subject: store.name, file };
  if (subject === 'host name' || subject === 'kept as bytes') {
    logger.warn?.(EVENTS[subject], fields);
  } else if (subject === 'missing database' || subject === 'damaged') {
    const texts = subject === 'damaged' ? DAMAGED : MISSING;
    const report = unprotectedProblem({ kind: 'file-unreadable', ...about, ...fields, ...texts });
    problemsOf(logger).raise(report, store);
  } else {
    problemsOf(logger).raise({ kind: KINDS[subject], ...about, fields }, store);
  }
}
