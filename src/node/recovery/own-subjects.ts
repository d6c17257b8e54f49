/**
 * Finds the newest consistent state of each volume and database on a stopped node. A state that
 * its database no longer has is rebuilt at once, so the result is known before anything changes.
 */

import { accountOf } from '../../base/disk/account.ts';
import { must } from '../../base/pure/assert.ts';
import { CleanupStack } from '../../base/pure/cleanup-stack.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import type { DatabaseRecord } from '../../cluster/catalog/records.ts';
import { volumeOf } from '../../cluster/catalog/volume-rules.ts';
import type {
  ConsistentState,
  GroupState,
  LogPoint,
  OwnState,
  OwnSubject,
} from '../../cluster/databases/recovery-plan.ts';
import { settingsAnew } from '../../cluster/history/publish.ts';
import { scratchPathIn } from '../../replication/host/survivor.ts';
import { JOURNAL_DEFAULTS } from '../../replication/journal/journal-options.ts';
import { bytesOfTwoStarts } from '../../replication/journal/resume.ts';
import { PAGE_BYTES } from '../../sqlite/pages/base-file.ts';
import { metadataVolumeOf } from '../../sqlite/request/database-settings.ts';
import { isLost } from '../../volume/past/lost-files.ts';
import { allowsUse } from '../../volume/tables/left-out.ts';
import type { KeptGroups, OpenedGroup } from './kept-groups.ts';
import { copyPathIn, saveCopy } from './state-copies.ts';
import { type FoundVolume, type LineState, VolumeSearch } from './volume-search.ts';

const NO_VOLUME = { sum: 0, isMovedIn: true };

/** @throws {QuorliteError} `disk-full` if the disk has no room for the earlier states; `disk` */
export async function findOwnSubjects(kept: KeptGroups): Promise<OwnSubject[]> {
  const { records, survivor } = kept;
  const finder = new SubjectFinder(kept);
  const byLineage = Map.groupBy(records, ({ lineage }) => lineage);
  const byVolume = Map.groupBy(records, volumeOf);
  const subjects: OwnSubject[] = [];
  for (const record of records.filter(({ endedMs }) => endedMs === null)) {
    const { id: group, lineage, settings } = record;
    const volume = metadataVolumeOf(settings);
    if (volume !== null) {
      const groups = byVolume.get(volume) ?? [];
      const state = await finder.ofVolume(record, groups);
      const isLeftOut = state === 'unusable' || state === 'not received';
      const remains = isLeftOut && { remains: await finder.endsOf(groups) };
      const losesRestore = kept.unreplaced.has(group);
      const subject = { kind: 'volume', name: volume, lineage, group, state } as const;
      subjects.push({ ...subject, ...remains, ...(losesRestore && { losesRestore }) });
    } else if (settings.volume === undefined) {
      const state = await finder.ofDatabase(record, byLineage.get(lineage) ?? []);
      subjects.push({ kind: 'database', name: String(record.name), lineage, group, state });
    }
  }
  if (finder.copiedBytes > 0) {
    const { disk, journal } = survivor.ports;
    const account = accountOf(disk);
    const segmentBytes = journal?.segmentBytes ?? JOURNAL_DEFAULTS.segmentBytes;
    // The command opens the journal, and the node opens it again.
    const journalBytes = bytesOfTwoStarts(account.freeBytes(kept.dataPath), segmentBytes);
    // The first start loads each copy, and makes a database of it.
    account.requireRoom(kept.dataPath, journalBytes + 2 * finder.copiedBytes, 'copy');
  }
  return subjects;
}

class SubjectFinder {
  copiedBytes = 0;
  readonly #kept: KeptGroups;
  /** Whether no other node can have had a commit that this one lacks. */
  readonly #hasAll: boolean;
  readonly #times: ReadonlyMap<GroupId, number>;

  constructor(kept: KeptGroups) {
    const { config, id, unfinished, databases } = kept.survivor;
    const voters = [...config.voters, ...config.votersOutgoing];
    this.#kept = kept;
    this.#times = new Map(databases.map(({ group, lastWriteMs }) => [group, lastWriteMs]));
    this.#hasAll = unfinished === null && voters.every((voter) => voter === id);
  }

  /** `lineage` has all groups of the database, oldest first. */
  async ofDatabase(
    living: DatabaseRecord,
    lineage: readonly DatabaseRecord[],
  ): Promise<OwnSubject['state']> {
    if (this.#kept.isUnusable(living)) return 'unusable';
    for (const record of lineage.toReversed()) {
      using opened = await this.#kept.open(record);
      for (const line of opened.lines.toSorted((a, b) => b.last - a.last)) {
        const index = Math.min(line.last, this.#kept.endBeforeJumpOf(record));
        const found = { record, line, index };
        if (line.isLiving && index >= record.begins) return this.#presentDatabase(found);
        if (index < Math.max(1, record.begins)) continue;
        const clockMs = await this.#copy(found);
        if (clockMs !== null)
          return {
            states: [ownStateOf(found, null, false)],
            clockMs,
            ...NO_VOLUME,
            end: this.#endOf(found),
          };
      }
    }
    return 'not received';
  }

  /** `records` has all groups of the volume, oldest first. */
  async ofVolume(
    metadata: DatabaseRecord,
    records: readonly DatabaseRecord[],
  ): Promise<OwnSubject['state']> {
    const { leftOut } = this.#kept.survivor.found.catalog;
    if (!allowsUse(leftOut.get(metadata.id), { kind: 'mount' }))
      return this.#lackOf(metadata, records);
    using stack = new CleanupStack();
    const groups: OpenedGroup[] = [];
    // The positions in the copy of a left-out volume seem to fit, and prove nothing.
    const past = { kind: 'past', isProven: true } as const;
    const provable = records.filter(({ id }) => allowsUse(leftOut.get(id), past));
    for (const record of provable) groups.push(stack.use(await this.#kept.open(record)));
    const search = new VolumeSearch(this.#kept, metadata, groups);
    const isUnfinished = metadata.settings.attached?.unfinished === true;
    const present = isUnfinished ? null : await search.present();
    if (present !== null && (this.#hasAll || this.#isUntouchedCopy(present)))
      return this.#stateOf(present);
    // A copy that meets damage takes its line out of the search.
    for (let found = await search.newest(); found !== null; found = await search.newest())
      if (await this.#copyEarlier(found)) return this.#stateOf(found);
    return this.#lackOf(metadata, records);
  }

  /** Returns where the logs of the living groups end, if the node has a state of them. */
  async endsOf(records: readonly DatabaseRecord[]): Promise<(GroupState & LogPoint)[]> {
    const ends: (GroupState & LogPoint)[] = [];
    for (const record of records.filter(({ endedMs }) => endedMs === null)) {
      using opened = await this.#kept.open(record);
      const line = opened.lines.find(({ isLiving }) => isLiving);
      if (line === undefined || line.last < Math.max(1, record.begins)) continue;
      ends.push({ group: record.id, ...this.#endOf({ record, line, index: line.last }) });
    }
    return ends;
  }

  #lackOf(metadata: DatabaseRecord, records: readonly DatabaseRecord[]): OwnSubject['state'] {
    if (metadata.settings.attached?.unfinished === true) return 'unfinished';
    const isDamaged = records.some((one) => one.endedMs === null && this.#kept.isUnusable(one));
    return isDamaged ? 'unusable' : 'not received';
  }

  #presentDatabase(found: LineState): ConsistentState {
    const examinedMs = must(
      this.#times.get(found.record.id),
      () => `${found.record.name} was not examined`,
    );
    return {
      states: [ownStateOf(found, null, true)],
      // The examination does not see a snapshot whose installation a crash has interrupted.
      clockMs: Math.max(examinedMs, found.line.checkpoint.clockMs),
      ...NO_VOLUME,
      end: this.#endOf(found),
    };
  }

  /** The restore of a cluster leaves the positions of the old one, until the volume is mounted. */
  #isUntouchedCopy({ metadata, files }: FoundVolume): boolean {
    const isUntouched = ({ record, line }: LineState): boolean =>
      record.id === record.lineage && record.begins > 0 && line.lastCommit <= record.begins;
    const isRestoring = this.#kept.survivor.found.catalog.planned.size > 0;
    return !isRestoring && [metadata, ...files.values()].every(isUntouched);
  }

  #stateOf({ metadata, files, positions, ...facts }: FoundVolume): ConsistentState {
    const own = (state: LineState, token: string | null): OwnState => {
      // A jump changes no content, and its index would seem later than any in the archive.
      const index = Math.min(state.index, this.#kept.endBeforeJumpOf(state.record));
      const found = ownStateOf({ ...state, index }, token, isCurrent(state));
      if (token === null) return found;
      const position = must(positions?.get(token), () => `The file ${token} has no position`);
      const commit = Math.min(index, state.line.lastCommit);
      if (commit <= position) return found;
      // A later point of the log serves too, if the commit's entry is gone.
      return { ...found, unstoredCommit: state.line.pointAt(commit) ?? this.#endOf(state) };
    };
    const states = [
      own(metadata, null),
      ...files.entries().map(([token, file]) => own(file, token)),
    ] as const;
    return { states, ...facts, isMovedIn: positions !== null, end: this.#endOf(metadata) };
  }

  #endOf({ record, line }: LineState): LogPoint {
    const last = line.pointAt(line.last) ?? line.checkpoint;
    return line.pointAt(Math.min(line.last, this.#kept.endBeforeJumpOf(record))) ?? last;
  }

  async #copyEarlier({ metadata, files }: FoundVolume): Promise<boolean> {
    for (const state of [metadata, ...files.values()])
      if (!isCurrent(state) && (await this.#copy(state)) === null) return false;
    return true;
  }

  /** Saves a state in the temporary folder, and returns its time. Returns null if it is damaged. */
  async #copy({ record, line, index }: LineState): Promise<number | null> {
    const { disk, clock } = this.#kept.survivor.ports;
    const path = copyPathIn(scratchPathIn(this.#kept.dataPath), record.id);
    using pages = this.#kept.makePages(line.bytes);
    try {
      const point = await line.rebuild(index, pages);
      this.copiedBytes += pages.pageCount * PAGE_BYTES;
      await saveCopy({ disk, clock, path }, { pages, point });
      return point.clockMs;
    } catch (error) {
      if (!isLost(error)) throw error;
      line.condemn();
      return null;
    }
  }
}

function isCurrent({ line, index }: LineState): boolean {
  return line.isLiving && index >= line.lastCommit;
}

function ownStateOf(
  { record, index }: LineState,
  token: string | null,
  isCurrent: boolean,
): OwnState {
  const { id: group, name, lineage, begins } = record;
  return {
    group,
    index,
    token,
    isCurrent,
    name: String(name),
    settings: settingsAnew(record),
    isFirst: group === lineage,
    begins,
  };
}
