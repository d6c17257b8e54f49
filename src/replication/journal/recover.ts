/**
 * Journal recovery replays the frames (the journal's records) and classifies any damage.
 *
 * Each frame stores the sequence number of the newest durable frame at the time of writing.
 * `durableSeq` is the highest such number in any frame or in the meta file.
 *
 * - Frames up to `durableSeq` were synced, so a damaged or missing one is reported as `corrupt`.
 * - After `durableSeq`, replay stops at the first damaged frame. That frame is reported as `torn`
 *   if part of it was never written, as happens in a crash. Otherwise it is reported as
 *   `ambiguous`.
 *
 * Intact frames after `durableSeq` may exist only in the page cache, because a sync may have
 * failed. They are copied to a new segment and synced before they are used, unless resume.ts has
 * made them durable in place.
 */

import type { Disk } from '../../base/disk/disk.ts';
import type { LogMemory } from '../raft/log-memory.ts';
import { type Frame, FRAME_HEADER_BYTES, readPayload } from './frame.ts';
import type { Ledger } from './ledger.ts';
import { type Checkpoint, decodeCheckpoint, type DecodeConfig } from './record.ts';
import { Replay } from './replay.ts';
import { ADVICE_REPAIR, type Finding, type Verdict } from './report.ts';
import {
  type Damage,
  firstGroupIsWhole,
  isWhole,
  type Piece,
  type Scan,
  scanSegment,
} from './scan.ts';
import type { SegmentFile } from './segment-files.ts';

/** An intact frame that may not have been synced, so recovery copies it to a new segment. */
export interface MovedFrame {
  /** The segment in which it was found. */
  readonly segment: number;
  readonly frame: Frame;
  readonly payload: Uint8Array;
}

/** The result of reading and replaying the segments. */
export interface Recovered {
  readonly replay: Replay;
  /**
   * The first record to write to the new segment that recovery creates. It summarizes the journal's
   * state as of the last frame that is known to have been synced.
   */
  readonly checkpoint: Checkpoint;
  /** Intact frames that may not have been synced. They must be copied to a new segment file. */
  readonly moved: readonly MovedFrame[];
  /** A sequence number higher than that of any frame found. */
  readonly nextSeq: number;
  /**
   * Each frame stores the header checksum of the frame before it. This is the value to store in the
   * first frame of the new segment. It is 0 (no checksum) if recovery discards or copies frames.
   */
  readonly chain: number;
  readonly frames: number;
  readonly durableSeq: number;
  readonly findings: readonly Finding[];
  /**
   * Describes damage that may have destroyed synced data and cannot be traced to a specific
   * replication group. Null if no such damage was found.
   */
  readonly lossy: string | null;
}

/** The inputs of journal recovery. */
export interface RecoverOptions {
  readonly disk: Disk;
  readonly directory: string;
  readonly used: readonly SegmentFile[];
  /** The number of the segment file that will receive copies of any possibly unsynced frames. */
  readonly newSegment: number;
  /** Sequence number of the last durable frame, according to the meta file. */
  readonly durableHint: number;
  readonly decodeConfig: DecodeConfig;
  /** An empty ledger, which the replay fills. `logMemory` reads through it. */
  readonly ledger: Ledger;
  readonly logMemory: LogMemory;
}

/** Replays the segments, oldest first. Damaged frames are reported as findings, not thrown. */
export function recover(options: RecoverOptions): Recovered {
  const survey = surveySegments(options);
  const recovery = new Recovery(options, survey);
  return recovery.run();
}

interface Survey {
  /** Sequence number of the last frame known to have been durable. */
  readonly durableSeq: number;
  readonly highestSeq: number;
  /**
   * For each segment, the sequence number of the last frame to replay. Frames beyond that number
   * are obsolete: a previous run of recovery discarded them or copied them to a newer segment.
   */
  readonly limits: readonly number[];
  /** Segments to ignore, because they were started by a recovery that was interrupted. */
  readonly ignored: ReadonlySet<number>;
}

function surveySegments(options: RecoverOptions): Survey {
  const { disk, directory, used, durableHint, decodeConfig } = options;
  let durableSeq = durableHint;
  let highestSeq = durableHint;
  const limits: number[] = [];
  const ignored = new Set<number>();
  for (const { name, header } of used) {
    const bytes = disk.readAll(`${directory}/${name}`);
    const scan = scanSegment(bytes, header.salt);
    for (const piece of scan.pieces) {
      if (piece.kind === 'damage') continue;
      durableSeq = Math.max(durableSeq, piece.frame.durableSeq);
      highestSeq = Math.max(highestSeq, piece.frame.seq);
    }
    const start = wholeCheckpoint(bytes, scan, decodeConfig);
    if (start !== null) {
      const { previousEnd: limit, previousSegment } = start.checkpoint;
      for (const { header: older } of used) {
        if (older.seq > previousSegment && older.seq < header.seq) ignored.add(older.seq);
      }
      for (let at = 0; at < limits.length; at++) limits[at] = Math.min(limits[at] ?? 0, limit);
    }
    limits.push(Number.POSITIVE_INFINITY);
  }
  return { durableSeq, highestSeq, limits, ignored };
}

/**
 * Returns the checkpoint at the start of a segment. Returns null if the checkpoint, or any frame
 * that was synced together with it, is damaged.
 */
function wholeCheckpoint(
  bytes: Uint8Array,
  scan: Scan,
  decodeConfig: DecodeConfig,
): { readonly seq: number; readonly checkpoint: Checkpoint } | null {
  const first = scan.pieces[0];
  if (first?.kind !== 'frame' || first.frame.kind !== 'checkpoint') return null;
  if (!firstGroupIsWhole(scan)) return null;
  const checkpoint = decodeCheckpoint(readPayload(bytes, first.frame), decodeConfig);
  return { seq: first.frame.seq, checkpoint };
}

/** The segment that is being replayed. */
interface Place {
  readonly at: number;
  readonly file: string;
  readonly segment: number;
  readonly bytes: Uint8Array;
}

class Recovery {
  readonly #options: RecoverOptions;
  readonly #survey: Survey;
  readonly #replay: Replay;
  readonly #findings: Finding[] = [];
  readonly #moved: MovedFrame[] = [];
  #checkpoint: Checkpoint | null = null;
  /** Sequence number of the last accepted frame. */
  #lastSeq = 0;
  #lastCrc = 0;
  #lastSegment = 0;
  /** True until the first segment has been replayed. */
  #oldest = true;
  #frames = 0;
  /** True once replay has stopped at a damaged frame, which becomes the end of the journal. */
  #cut = false;
  #lossy: string | null = null;
  /**
   * Damaged bytes that have not been reported yet. The sequence number of the next valid frame will
   * show whether they contained any frames.
   */
  #pending: { readonly damage: Damage; readonly file: string } | null = null;

  constructor(options: RecoverOptions, survey: Survey) {
    this.#options = options;
    this.#survey = survey;
    this.#replay = new Replay(options.ledger, options.decodeConfig, options.logMemory);
  }

  run(): Recovered {
    const { disk, directory, used, newSegment } = this.#options;
    const { ledger } = this.#replay;
    for (const { header } of used) ledger.addSegment(header.seq, header.bytes);
    ledger.addSegment(newSegment, 0);
    for (const [at, { name, header }] of used.entries()) {
      if (this.#cut) break;
      if (this.#survey.ignored.has(header.seq)) continue;
      const file = `${directory}/${name}`;
      const bytes = disk.readAll(file);
      const scan = scanSegment(bytes, header.salt);
      this.#segment(scan, { at, file, segment: header.seq, bytes });
    }
    if (!this.#cut) this.#end();
    const { durableSeq, highestSeq } = this.#survey;
    const checkpoint = this.#checkpoint ?? this.#takeCheckpoint();
    const contiguous = checkpoint.previousEnd === highestSeq;
    return {
      replay: this.#replay,
      checkpoint,
      moved: this.#moved,
      nextSeq: highestSeq + 1,
      chain: contiguous ? this.#lastCrc : 0,
      frames: this.#frames,
      durableSeq,
      findings: this.#findings,
      lossy: this.#lossy,
    };
  }

  #segment(scan: Scan, place: Place): void {
    const limit = this.#survey.limits[place.at] ?? 0;
    for (const [at, piece] of scan.pieces.entries()) {
      if (this.#cut) return;
      if (piece.kind === 'damage') {
        this.#pending ??= { damage: piece.damage, file: place.file };
        continue;
      }
      if (piece.frame.seq > limit) continue;
      if (at === 0 && piece.frame.kind === 'checkpoint') this.#start(scan, piece, place);
      else if (piece.frame.seq !== this.#lastSeq + 1) this.#gap(piece.frame.seq, place);
      else this.#harmless();
      if (!this.#cut) this.#frame(piece, place);
    }
    this.#oldest = false;
    // `limit` is the number of the last frame needed from this segment. If replay got that far, any
    // damage in the rest of the segment does not matter, so do not report it.
    if (this.#lastSeq >= limit) this.#pending = null;
  }

  /**
   * Handles the checkpoint frame that starts a segment, and checks for missing frames before it.
   */
  #start(scan: Scan, piece: Exclude<Piece, { kind: 'damage' }>, place: Place): void {
    const { frame } = piece;
    // If this frame is damaged and not known to have been synced, skip the checks below. The caller
    // will stop replaying the journal at this frame.
    if (piece.kind === 'bad-payload' && frame.seq > this.#survey.durableSeq) return;
    let previousEnd = frame.seq - 1;
    if (piece.kind === 'frame') {
      const payload = readPayload(place.bytes, frame);
      previousEnd = decodeCheckpoint(payload, this.#options.decodeConfig).previousEnd;
    }
    if (this.#oldest && piece.kind === 'frame') this.#lastSeq = previousEnd;
    const repeats = previousEnd < frame.seq - 1;
    if (repeats && !firstGroupIsWhole(scan) && frame.seq > this.#survey.durableSeq) {
      // An earlier recovery was interrupted while copying frames into this segment. The originals
      // are still in an older segment, so the copies can be discarded.
      this.#incompleteStart(scan, place);
    } else if (this.#lastSeq < previousEnd) this.#gap(previousEnd + 1, place);
    else this.#harmless();
  }

  #incompleteStart(scan: Scan, place: Place): void {
    const { pieces } = scan;
    const broken = pieces.find((piece) => !isWhole(piece));
    const torn =
      broken === undefined ||
      (broken.kind === 'damage'
        ? broken.damage.torn
        : broken.kind === 'bad-payload' && broken.torn);
    this.#cutHere(torn, { file: place.file, from: 0, to: scan.end });
  }

  #frame(piece: Exclude<Piece, { kind: 'damage' }>, place: Place): void {
    const { frame } = piece;
    const proven = frame.seq <= this.#survey.durableSeq;
    const to = frame.offset + FRAME_HEADER_BYTES + frame.length;
    const where = { file: place.file, from: frame.offset, to };
    if (piece.kind === 'bad-payload' && !isWhole(piece) && !proven) {
      this.#cutHere(piece.torn, where);
      return;
    }
    if (!proven) this.#checkpoint ??= this.#takeCheckpoint();
    this.#lastSeq = frame.seq;
    this.#lastCrc = frame.crc;
    this.#lastSegment = place.segment;
    this.#frames++;
    if (proven) this.#replay.ledger.setEnd(place.segment, frame.seq);
    if (frame.kind === 'pad') {
      if (piece.kind !== 'frame')
        this.#report('harmless', where, 'padding bytes are damaged, but no data is lost');
      return;
    }
    if (piece.kind === 'bad-payload') {
      const contents = this.#replay.lose(frame, place.segment);
      this.#report('corrupt', where, `frame ${frame.seq} is damaged; it contained ${contents}`);
      if (this.#oldest && frame.kind === 'checkpoint')
        this.#lose('the oldest checkpoint in the journal is damaged');
      return;
    }
    const payload = readPayload(place.bytes, frame);
    const segment = proven ? place.segment : this.#options.newSegment;
    this.#replay.apply(frame, payload, { segment, readFrom: place.segment });
    if (!proven && isMoved(frame)) this.#moved.push({ frame, payload, segment: place.segment });
  }

  /** Handles missing frames between the last accepted frame and `nextSeq` (exclusive). */
  #gap(nextSeq: number, place: Place): void {
    const from = this.#lastSeq + 1;
    const damage = this.#pending?.damage ?? null;
    const where = {
      file: this.#pending?.file ?? place.file,
      from: damage?.from ?? 0,
      to: damage?.to ?? 0,
    };
    this.#pending = null;
    if (from > this.#survey.durableSeq) {
      this.#cutHere(damage?.torn ?? false, where);
      return;
    }
    const message = `journal frames ${from} to ${nextSeq - 1} are missing or unreadable`;
    this.#report('corrupt', where, message);
    this.#lose(message);
  }

  /** Checks for missing or damaged frames at the end of the last segment. */
  #end(): void {
    const { durableSeq } = this.#survey;
    const pending = this.#pending;
    const file = pending?.file ?? this.#options.directory;
    const where = { file, from: pending?.damage.from ?? 0, to: pending?.damage.to ?? 0 };
    if (this.#lastSeq < durableSeq) {
      const message = `synced journal frames ${this.#lastSeq + 1} to ${durableSeq} are missing`;
      this.#report('corrupt', where, message);
      this.#lose(message);
    } else if (pending !== null) this.#cutHere(pending.damage.torn, where);
  }

  #harmless(): void {
    if (this.#pending === null) return;
    const { damage, file } = this.#pending;
    this.#pending = null;
    const where = { file, from: damage.from, to: damage.to };
    this.#report('harmless', where, 'unused space contains unexpected bytes, but no data is lost');
  }

  /**
   * Stops replay at the damaged byte range `where`, and reports the damage. This discards all later
   * frames, so call it only if none of them is known to be durable.
   */
  #cutHere(torn: boolean, where: Pick<Finding, 'file' | 'from' | 'to'>): void {
    this.#cut = true;
    const after = `after frame ${this.#lastSeq}`;
    if (torn) {
      this.#report('torn', where, `a crash left incomplete, unacknowledged writes ${after}`);
      return;
    }
    const message = `the journal is damaged ${after}, in a way that a crash does not explain`;
    this.#report('ambiguous', where, `${message}; acknowledged writes may be missing on this node`);
    this.#lose(message);
  }

  #lose(message: string): void {
    this.#lossy ??= message;
  }

  #report(verdict: Verdict, where: Pick<Finding, 'file' | 'from' | 'to'>, message: string): void {
    const advice = verdict === 'corrupt' || verdict === 'ambiguous' ? ADVICE_REPAIR : '';
    this.#findings.push({ verdict, ...where, message, advice });
  }

  #takeCheckpoint(): Checkpoint {
    return {
      previousEnd: this.#lastSeq,
      previousSegment: this.#lastSegment,
      groups: this.#replay.ledger.summaries(),
    };
  }
}

/**
 * Whether recovery copies this kind of frame to the new segment. The three kinds below hold only
 * the journal's own bookkeeping, which is written anew for each segment.
 */
function isMoved({ kind }: Frame): boolean {
  return kind !== 'pad' && kind !== 'durable-mark' && kind !== 'checkpoint';
}
