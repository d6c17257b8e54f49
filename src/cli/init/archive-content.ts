/** Tells the user of `init --restore` what the new machines will find in the archive. */

import { messageOf, QuorliteError } from '../../base/pure/errors.ts';
import { isError } from '../../base/pure/realms.ts';
import { sh } from '../../base/pure/sh.ts';
import { NoArchive, parseKeys } from '../../cluster/archive/encrypted-store.ts';
import type { Manifest } from '../../cluster/archive/manifest.ts';
import { openStore } from '../../cluster/archive/open-store.ts';
import { openArchive } from '../../cluster/archive/restore.ts';
import type { ClusterRecord } from './folder.ts';

/** A person in an outage waits at most this long for a store that does not answer. */
const READ_MS = 15_000;

/**
 * Returns the lines to print. No result is a refusal, because the machines may have a drive, a
 * route or a role that this computer lacks. They refuse an archive without content themselves.
 */
export async function archiveContentOf(record: ClusterRecord, url: string): Promise<string[]> {
  const { options, variables } = record;
  const list = sh`quorlite archive list ${url}`;
  // The keys of whoever runs init may be those of another account or provider.
  if (!url.startsWith('file:') && !('AWS_SECRET_ACCESS_KEY' in variables))
    return [`The archive was not read, because init has no keys for its bucket. Run: ${list}`];
  const requests = new AbortController();
  const signal = AbortSignal.any([requests.signal, AbortSignal.timeout(READ_MS)]);
  try {
    const keys = parseKeys(options['archive-key'] ?? variables['QUORLITE_ARCHIVE_KEY'] ?? null);
    const { manifest } = await openArchive({ store: openStore(url, signal, variables), keys, url });
    return contentOf(manifest, url);
  } catch (error) {
    if (isError(error) && error.cause instanceof NoArchive) return withoutContent(url);
    if (!(error instanceof QuorliteError)) throw error;
    return [`Warning: ${messageOf(error)}.`, `Check it on one of the machines: ${list}`];
  } finally {
    requests.abort();
  }
}

function contentOf({ databases, timeMs }: Manifest, url: string): string[] {
  const copied = Object.values(databases).filter(({ spans }) => spans.length > 0);
  if (copied.length === 0) return withoutContent(url);
  const count = copied.filter(({ endedMs }) => endedMs === null).length;
  const time = new Date(timeMs).toISOString();
  return [`The archive has ${count} database(s), and was last written at ${time}.`];
}

function withoutContent(url: string): string[] {
  return [
    `Warning: the archive ${url} has no content, as seen from here.`,
    'Check its URL and its mount. The machines do not start until they find data there.',
  ];
}
