import { assert, must } from '../../base/pure/assert.ts';
import { hasCode, QuorliteError } from '../../base/pure/errors.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import { decodeConfig } from '../raft/config-codec.ts';
import { LogMemory, unlimitedMemory } from '../raft/log-memory.ts';
import { conclude, type Conclusion, type RecoveredGroup } from './conclude.ts';
import { writeChange, writeCheckpoint, writeMoved } from './encode.ts';
import { EntryReader } from './entry-reader.ts';
import { FrameWriter } from './frame-writer.ts';
import { HeldWrites } from './held-writes.ts';
import { JournalEnd } from './journal-end.ts';
import type { JournalOptions } from './journal-options.ts';
import { type Change, type FramePlace, Ledger } from './ledger.ts';
import { MetaFile } from './meta.ts';
import { type MovedFrame, type Recovered, recover } from './recover.ts';
import { type Finding, type RecoveryReport, RESTORE_OR_REJOIN } from './report.ts';
import { resume, type Resumed } from './resume.ts';
import {
  findSegments,
  freeLastSpare,
  hasSegments,
  openSegment,
  type SegmentFiles,
} from './segment-files.ts';
import {
  SEGMENT_BYTES_MIN,
  SEGMENT_BYTES_UNIT,
  SEGMENT_HEADER_BYTES,
  segmentName,
} from './segment.ts';
import { SMALL_SEGMENT_BYTES, Spares, STARTING_SEGMENT_BYTES } from './spares.ts';

/** A journal that was recovered and can be written to. */
export interface OpenedJournal {
  readonly ledger: Ledger;
  readonly meta: MetaFile;
  readonly spares: Spares;
  readonly end: JournalEnd;
  readonly groups: Map<GroupId, RecoveredGroup>;
  readonly report: RecoveryReport;
  readonly logMemory: LogMemory;
  readonly reader: EntryReader;
}

/**
 * Opens the journal and recovers its contents. Then starts a new segment file with the recovered
 * state, or continues the newest one if the disk is full. Any repairs are durable on return.
 */
export function openJournal(options: JournalOptions): OpenedJournal {
  const { disk, directory, identity } = options;
  for (;;) {
    try {
      return openOnce(options);
    } catch (error) {
      // Where an overwrite needs room, only the deletion of a spare makes some.
      if (!hasCode(error, 'disk-full') || !freeLastSpare(disk, directory, identity)) throw error;
    }
  }
}

function openOnce(options: JournalOptions): OpenedJournal {
  const { disk, directory, segmentBytes } = options;
  assert(
    segmentBytes >= SEGMENT_BYTES_MIN && segmentBytes % SEGMENT_BYTES_UNIT === 0,
    () =>
      `segmentBytes ${segmentBytes} must be a multiple of ${SEGMENT_BYTES_UNIT} and at least 8192`,
  );
  disk.makeDirectory(directory);
  const meta = openMeta(options);
  const ledger = new Ledger();
  const reader = new EntryReader(options, ledger);
  try {
    // A killed process may have left directory entries that are not durable yet.
    disk.syncDirectory(directory);
    const files = findSegments(disk, directory, options.identity);
    checkNewest(options, meta, files);
    const resumed = resume(options, files, meta.meta.durableSeq);
    const newSegment = resumed?.segment.header.seq ?? nextSegment(files);
    const durableHint = resumed?.lastSeq ?? meta.meta.durableSeq;
    const { used } = files;
    const limits = options.logMemory;
    const logMemory = limits === undefined ? unlimitedMemory() : new LogMemory(limits, reader);
    const recovered = recover({
      disk,
      directory,
      used,
      newSegment,
      durableHint,
      decodeConfig,
      ledger,
      logMemory,
    });
    const conclusion = conclude(recovered, meta.meta);
    const parts = { files, resumed, recovered, conclusion, meta };
    const started = startWriting(options, parts);
    const report = reportOf(options, parts);
    reader.holdLiveSegment();
    return { ...started, ledger, meta, groups: conclusion.groups, report, logMemory, reader };
  } catch (error) {
    reader.close();
    meta.close();
    throw error;
  }
}

function openMeta({ disk, directory, metaPath, identity }: JournalOptions): MetaFile {
  if (disk.exists(metaPath)) return MetaFile.open(disk, metaPath, identity);
  if (hasSegments(disk, directory)) {
    throw new QuorliteError(
      'corrupt',
      `Cannot open the journal: ${metaPath} is missing, although ${directory} contains data. ` +
        `Without that file, this node's Raft terms and votes are unknown. ${RESTORE_OR_REJOIN}`,
    );
  }
  return MetaFile.create(disk, metaPath, identity);
}

/** Throws if the newest segment recorded in the meta file is missing. */
function checkNewest({ directory }: JournalOptions, meta: MetaFile, files: SegmentFiles): void {
  const { segment } = meta.meta;
  const newest = files.spares.at(-1) ?? files.used.at(-1);
  if (segment > (newest?.header.seq ?? 0)) {
    throw new QuorliteError(
      'corrupt',
      `Cannot open the journal: its newest segment, ${directory}/${segmentName(segment)}, ` +
        `is missing. ${RESTORE_OR_REJOIN}`,
    );
  }
}

function nextSegment({ used, spares }: SegmentFiles): number {
  const lastUsed = used.at(-1)?.header.seq;
  return lastUsed === undefined ? (spares[0]?.header.seq ?? 1) : lastUsed + 1;
}

interface Parts {
  readonly files: SegmentFiles;
  readonly resumed: Resumed | null;
  readonly recovered: Recovered;
  readonly conclusion: Conclusion;
  readonly meta: MetaFile;
}

function startWriting(
  options: JournalOptions,
  parts: Parts,
): Pick<OpenedJournal, 'spares' | 'end'> {
  const { disk, directory, identity } = options;
  const { files, resumed, recovered, conclusion, meta } = parts;
  const { ledger } = recovered.replay;
  const writer = new FrameWriter();
  if (resumed === null) writeCheckpoint(writer, recovered.checkpoint);
  const movedOffsetOf = writeAllMoved(writer, recovered.moved);
  const changes: Change[] = [];
  for (const repair of conclusion.repairs) writeChange(writer, repair, changes);

  const isAlmostEmpty = ledger.liveBytes < SMALL_SEGMENT_BYTES;
  const startingBytes = isAlmostEmpty ? SMALL_SEGMENT_BYTES : STARTING_SEGMENT_BYTES;
  const spares = new Spares(
    { ...options, count: options.spares, startingBytes },
    identity,
    nextSegment(files),
  );
  for (const spare of files.spares) spares.adopt(openSegment(disk, directory, spare));
  const held = new HeldWrites(options.clock);
  held.onWait = (): void => spares.yieldToOverwrites();
  meta.protectWith(held);
  try {
    const active =
      resumed === null
        ? spares.takeAtStart(SEGMENT_HEADER_BYTES + writer.finishedBytes)
        : openSegment(disk, directory, resumed.segment);
    ledger.addSegment(active.seq, active.bytes);
    const end = new JournalEnd({
      held,
      ledger,
      spares,
      active,
      tail: resumed?.tail ?? SEGMENT_HEADER_BYTES,
      lastSeq: recovered.nextSeq - 1,
      durableSeq: recovered.checkpoint.previousEnd,
      chain: recovered.chain,
    });
    if (writer.frames > 0) end.writeAtStart(writer);
    const { segment, start } = end.written;
    ledger.relocate(segment, (old) => start + movedOffsetOf(old));
    for (const change of changes) ledger.apply(change, segment);
    for (const { group, hardState } of ledger.summaries()) meta.set(group, hardState);
    meta.save({ identity, segment, durableSeq: end.durableSeq });
    meta.sync();
    return { spares, end };
  } catch (error) {
    held.close();
    spares.stop();
    throw error;
  }
}

/** Encodes the frames. The result maps the old place of each to its offset in `writer`. */
function writeAllMoved(
  writer: FrameWriter,
  frames: readonly MovedFrame[],
): (old: FramePlace) => number {
  const keyOf = ({ segment, offset }: FramePlace): string => `${segment}:${offset}`;
  const offsets = new Map<string, number>();
  for (const moved of frames) {
    offsets.set(keyOf({ segment: moved.segment, offset: moved.frame.offset }), writer.length);
    writeMoved(writer, moved);
  }
  return (old) => must(offsets.get(keyOf(old)), () => `Frame ${keyOf(old)} was not moved`);
}

function reportOf({ metaPath }: JournalOptions, { files, recovered, meta }: Parts): RecoveryReport {
  const findings: Finding[] = [...recovered.findings];
  if (meta.damagedSlots > 0) {
    findings.push({
      verdict: 'harmless',
      file: metaPath,
      from: 0,
      to: 0,
      message: 'one of two copies of the metadata is damaged, possibly by a crash; using the other',
      advice: '',
    });
  }
  return {
    segments: files.used.length,
    frames: recovered.frames,
    durableSeq: recovered.durableSeq,
    framesMoved: recovered.moved.length,
    findings,
    unknownGroups: recovered.lossy,
  };
}
