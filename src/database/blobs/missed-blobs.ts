import type { GroupId } from '../../base/pure/ids.ts';
import type { HandoffFile } from '../../replication/host/handoff/file.ts';
import type { MissedFiles } from '../../replication/host/missed/files.ts';
import type { Pace } from '../history/pace.ts';
import { moved } from '../state/failure.ts';
import { BlobSet } from './blob-set.ts';
import { blobUsesIn } from './use.ts';

/** A file never changes, so each is read once. */
const named = new WeakMap<HandoffFile, BlobSet>();

/**
 * Returns the blobs of the entries that are kept for other members. Call it after the log was read:
 * an entry is in its file before it leaves the log. @throws {QuorliteError} if it must be repeated
 */
export async function blobsInMissed(
  files: MissedFiles,
  group: GroupId,
  pace: Pace,
): Promise<BlobSet> {
  const all = new BlobSet();
  // A longer file may soon replace the newest one.
  for (const file of files.filesOf(group).toReversed()) {
    all.addAll(named.get(file) ?? readBlobs(files, file));
    if (pace.isDue) await pace.pause();
  }
  return all;
}

function readBlobs(files: MissedFiles, file: HandoffFile): BlobSet {
  const run = files.read(file);
  if (run === null) throw moved();
  const ids = new BlobSet();
  for (const { refs } of run.entries.flatMap(blobUsesIn)) for (const { id } of refs) ids.add(id);
  named.set(file, ids);
  return ids;
}
