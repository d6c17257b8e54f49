import type { Entry } from '../../replication/raft/entry.ts';
import { PAGE_BYTES } from '../../sqlite/pages/base-file.ts';
import { BodyReader } from '../../sqlite/pages/body.ts';
import { decodeEntry } from './entry.ts';

/** Returns the size to which `entries` last grow their database, or 0 if they add no page. */
export function grownBytes(entries: readonly Entry[]): number {
  for (const { kind, data } of entries.toReversed()) {
    const entry = kind === 'normal' ? decodeEntry(data) : null;
    // An unreadable entry is reported when it is applied.
    if (entry === null || entry === 'newer') continue;
    const reader = new BodyReader(entry.body);
    let lastNewPage = 0;
    while (reader.next() && reader.skip()) if (reader.isNew) lastNewPage = reader.page;
    if (lastNewPage > 0) return lastNewPage * PAGE_BYTES;
  }
  return 0;
}
