import { LATEST } from '../../database/history/moment.ts';
import type { RepairArchive } from '../local/node-options.ts';
import { repairSourceOf } from './blobs/repair-source.ts';
import { Archive } from './branches/archive.ts';
import { isReadable } from './branches/read.ts';
import { spanAt } from './choose.ts';
import type { Access } from './encrypted-store.ts';
import { groupsIn } from './holders.ts';
import { keyOf } from './manifest.ts';
import { readingArchive, rebuildFrom } from './restore.ts';
import { withDeadlines } from './store.ts';

/** Lets a node repair its blobs and pages from an archive. It makes no request before that. */
export function repairArchiveOf(access: Access): RepairArchive {
  return {
    blobSource: (scope) => repairSourceOf(access, scope),
    rebuild: async ({ cluster, group, index }, pages, { clock }) => {
      const timed = { ...access, store: withDeadlines(access.store, clock) };
      const { branches } = await readingArchive(timed, () => Archive.open(timed));
      // The caller takes only pages with the right checksum, so another past does no harm.
      for (const { reader, manifest } of branches.filter(isReadable).toReversed()) {
        const archived = groupsIn(manifest).find(({ key }) => key === keyOf(cluster, group));
        const moment = { ...LATEST, index };
        const span = archived && (spanAt(archived, moment) ?? archived.spans.at(-1));
        if (archived === undefined || span === undefined) continue;
        await rebuildFrom(reader, { archived, span, moment }, pages);
        return true;
      }
      return false;
    },
  };
}
