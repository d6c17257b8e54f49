/**
 * The Raft group of release 0.1 continues as the group of the catalog. It keeps its votes and its
 * configurations, so Raft itself settles the members and any conflicting entries. Each entry with
 * statements becomes a no-op, so the catalog is empty on every node.
 */

import type { Disk } from '../../base/disk/disk.ts';
import { runTask } from '../../base/disk/task.ts';
import { NO_BYTES } from '../../base/pure/bytes.ts';
import type { Clock } from '../../base/pure/clock.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import { KeptReplies } from '../../database/state/kept-replies.ts';
import { factsOf } from '../../database/state/metadata.ts';
import { FIRST_STATE } from '../../database/state/sequence.ts';
import { CLUSTER_GROUP } from '../../replication/host/node-ports.ts';
import type { RecoveredGroup } from '../../replication/journal/conclude.ts';
import { Journal, JOURNAL_DEFAULTS } from '../../replication/journal/journal.ts';
import type { Identity } from '../../replication/journal/segment.ts';
import { SnapshotStore } from '../../replication/journal/snapshots.ts';
import { EMPTY_CONFIG, encodeConfig } from '../../replication/raft/config-codec.ts';
import type { SnapshotMark } from '../../replication/raft/effects.ts';
import type { Entry } from '../../replication/raft/entry.ts';
import { writeCopy } from '../../sqlite/pages/copy.ts';
import { decodeConfigEntry } from './old-node.ts';

/**
 * Every index and term is increased by this much, so that the log starts after a snapshot. Nodes
 * that find their names in entry 1 would create an empty database `main`.
 */
const SHIFT = { index: 2, term: 1 };

/** The journal makes a larger segment if the log needs one. */
const SEGMENT_BYTES = 65_536;

/** Where the new files are written. */
export interface Place {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly path: string;
}

/** Durably writes `meta`, `journal` and `snapshots` into the folder `place.path`. */
export async function writeCatalogLog(
  place: Place,
  identity: Identity,
  log: RecoveredGroup,
): Promise<void> {
  const { disk, clock, path } = place;
  const mark = shifted(log.mark ?? { index: 0, term: 0, config: EMPTY_CONFIG });
  await writeEmptySnapshot(place, mark);
  const written = Promise.withResolvers<void>();
  const { journal } = Journal.open({
    ...JOURNAL_DEFAULTS,
    disk,
    clock,
    identity,
    directory: `${path}/journal`,
    metaPath: `${path}/meta`,
    segmentBytes: SEGMENT_BYTES,
    spares: 0,
    sync: 'inline',
    onFatal: written.reject,
    onSpace: () => {},
  });
  try {
    const hardState = { ...log.hardState, term: log.hardState.term + SHIFT.term };
    const entries = Array.from(log.entries, convertEntry);
    if (log.recovering !== null) journal.damaged(CLUSTER_GROUP, log.recovering, () => {});
    const commit = log.commit + SHIFT.index;
    const write = { ticket: 0, hardState, installed: mark, entries, compacted: null, commit };
    journal.append(CLUSTER_GROUP, write, written.resolve);
    journal.flush();
    // The flush has settled the write, unless the journal waits for room. Nothing would report that
    // wait during a conversion, so the conversion fails, and the next start repeats it.
    written.reject(
      new QuorliteError('disk-full', 'Cannot write the new journal: the disk is full'),
    );
    await written.promise;
  } finally {
    journal.close();
  }
}

function shifted<T extends { readonly index: number; readonly term: number }>(position: T): T {
  return { ...position, index: position.index + SHIFT.index, term: position.term + SHIFT.term };
}

function convertEntry(entry: Entry): Entry {
  if (entry.kind !== 'config') return { ...shifted(entry), kind: 'noop', data: NO_BYTES };
  return { ...shifted(entry), data: encodeConfig(decodeConfigEntry(entry.data)) };
}

async function writeEmptySnapshot({ disk, clock, path }: Place, mark: SnapshotMark): Promise<void> {
  const { index, term, config } = mark;
  const store = SnapshotStore.open({ disk, clock, directory: `${path}/snapshots` });
  try {
    const local = store.begin(CLUSTER_GROUP);
    const noPages = { pageCount: 0, read: () => {} };
    const facts = { index, ...factsOf(FIRST_STATE, new KeptReplies()) };
    const task = writeCopy({ disk, clock, path: local.path }, noPages, facts);
    await new Promise<void>((resolve, reject) => {
      const done = (error: Error | null): void => (error === null ? resolve() : reject(error));
      runTask(task, { cancelled: false }, ({ error }) => {
        if (error === null) store.finish(local, { position: { index, term }, config }, done);
        else done(error);
      });
    });
  } finally {
    store.close();
  }
}
