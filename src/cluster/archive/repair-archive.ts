import { LATEST } from '../../database/history/moment.ts';
import type { RepairArchive } from '../local/node-options.ts';
import { repairSourceOf } from './blobs/repair-source.ts';
import { spanAt } from './choose.ts';
import type { Access } from './encrypted-store.ts';
import { groupsIn } from './holders.ts';
import { keyOf } from './manifest.ts';
import { openArchive, rebuildFrom } from './restore.ts';
import { withDeadlines } from './store.ts';

/** Lets a node repair its blobs and pages from an archive. It makes no request before that. */
export function repairArchiveOf(access: Access): RepairArchive {
  return {
    blobSource: (scope) => repairSourceOf(access, scope),
    rebuild: async ({ cluster, group, index }, pages, { clock }) => {
      const reader = await openArchive({ ...access, store: withDeadlines(access.store, clock) });
      const archived = groupsIn(reader.manifest).find(({ key }) => key === keyOf(cluster, group));
      if (archived === undefined) return false;
      const moment = { ...LATEST, index };
      const span = spanAt(archived, moment) ?? archived.spans.at(-1);
      if (span === undefined) return false;
      await rebuildFrom(reader, { archived, span, moment }, pages);
      return true;
    },
  };
}
