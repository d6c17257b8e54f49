import { messageOf } from '../../../src/base/pure/errors.ts';
import { groupsIn } from '../../../src/cluster/archive/holders.ts';
import { rebuildFrom } from '../../../src/cluster/archive/restore.ts';
import { isMetadataDatabase } from '../../../src/cluster/catalog/names.ts';
import { liveBlobsIn } from '../../../src/database/blobs/rows.ts';
import { LATEST } from '../../../src/database/history/moment.ts';
import type { Cluster } from '../cluster.ts';
import { archiveOf } from './restores.ts';

/** Reads the archived blobs of the last state of each span. Returns the first failure, or null. */
export async function unreadableBlobOf(cluster: Cluster): Promise<string | null> {
  const { reader, makePages } = await archiveOf(cluster);
  for (const archived of groupsIn(reader.manifest))
    for (const span of isMetadataDatabase(archived.name) ? archived.spans : []) {
      using pages = makePages(0);
      await rebuildFrom(reader, { archived, span, moment: LATEST }, pages);
      for (const ref of liveBlobsIn(pages)) {
        const reading = reader.blobs.read(ref, 0, Buffer.alloc(ref.length));
        const failure = await reading.then(() => null, messageOf);
        if (failure !== null) return failure;
        cluster.world.count('archived blobs read');
      }
    }
  return null;
}
