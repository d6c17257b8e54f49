import type { GroupId } from '../../base/pure/ids.ts';
import type { Index } from '../raft/entry.ts';
import type { LogMemory } from '../raft/log-memory.ts';
import { type Frame, FRAME_COPIED, frameBytes } from './frame.ts';
import { GroupLog } from './group-log.ts';
import type { FrameSource, Ledger } from './ledger.ts';
import {
  type Checkpoint,
  decodeCheckpoint,
  decodeCommitHints,
  type DecodeConfig,
  decodeEntries,
  decodeHardState,
  decodeMark,
  decodeRecovering,
} from './record.ts';

/** The segments of a frame. They differ if recovery moves the frame. */
interface ReplayedSegment {
  readonly segment: number;
  readonly readFrom: number;
}

/**
 * Rebuilds each group's log and state by applying journal frames in the order they were written.
 */
export class Replay {
  readonly ledger: Ledger;
  readonly logs: Map<GroupId, GroupLog> = new Map();
  /** Groups whose log was deliberately deleted and has not been created again. */
  readonly forgotten: Set<GroupId> = new Set();
  /**
   * Groups with a damaged metadata record, such as the record of a snapshot. Each value describes
   * the damage. Damaged log entries are tracked in `logs` instead, and damaged votes in `voteLost`.
   */
  readonly damaged: Map<GroupId, string> = new Map();
  /** Groups whose newest term or vote was lost. */
  readonly voteLost: Set<GroupId> = new Set();
  readonly #decodeConfig: DecodeConfig;
  readonly #memory: LogMemory;

  constructor(ledger: Ledger, decodeConfig: DecodeConfig, memory: LogMemory) {
    this.#memory = memory;
    this.ledger = ledger;
    this.#decodeConfig = decodeConfig;
  }

  /**
   * Replays an undamaged journal record (`frame`). `segment` is the number of the journal file that
   * will hold the record after recovery, and `readFrom` that of the file that holds it now.
   */
  apply(frame: Frame, payload: Uint8Array, { segment, readFrom }: ReplayedSegment): void {
    const { group } = frame;
    const { ledger } = this;
    const decode = this.#decodeConfig;
    switch (frame.kind) {
      case 'entries':
        this.#entries(frame, payload, { segment, readFrom });
        break;
      case 'hard-state': {
        const { commit, hardState } = decodeHardState(payload, frame.term);
        this.#log(group);
        this.voteLost.delete(group);
        ledger.apply({ kind: 'hard-state', group, hardState }, segment);
        ledger.apply({ kind: 'commit', group, commit }, segment);
        break;
      }
      case 'installed':
        this.#log(group).reset(frame.first);
        ledger.apply(
          { kind: 'installed', group, mark: decodeMark(payload, frame, decode) },
          segment,
        );
        break;
      case 'compacted':
        this.#log(group).forget(frame.first);
        ledger.apply(
          { kind: 'compacted', group, mark: decodeMark(payload, frame, decode) },
          segment,
        );
        break;
      case 'recovering':
        this.#log(group);
        this.damaged.delete(group);
        ledger.apply({ kind: 'recovering', group, reason: decodeRecovering(payload) }, segment);
        break;
      case 'forgotten':
        this.#forget(group);
        ledger.apply({ kind: 'forgotten', group }, segment);
        break;
      case 'checkpoint':
        this.#checkpoint(decodeCheckpoint(payload, decode));
        break;
      case 'durable-mark':
        for (const hint of decodeCommitHints(payload)) {
          if (ledger.has(hint.group)) ledger.apply({ kind: 'commit', ...hint }, segment);
        }
        break;
      case 'pad':
        break;
    }
  }

  /**
   * Handles a frame with a valid header but a damaged payload. Returns a description of what the
   * frame contained, for the operator.
   */
  lose(frame: Frame, segment: number): string {
    const { group, first, term } = frame;
    switch (frame.kind) {
      case 'entries':
        return this.#loseEntries(frame, segment);
      case 'hard-state': {
        this.#log(group);
        const { hardState } = this.ledger.summary(group);
        this.voteLost.add(group);
        const lost = { term: Math.max(term, hardState.term), vote: null };
        this.ledger.apply({ kind: 'hard-state', group, hardState: lost }, segment);
        return `this node's vote in term ${term} for Raft group ${group}`;
      }
      case 'installed':
        this.#log(group).reset(first);
        this.damaged.set(group, `the record of a snapshot at entry ${first} is damaged`);
        return `the snapshot record of Raft group ${group} at entry ${first}`;
      case 'recovering':
      case 'forgotten':
        this.#log(group);
        this.damaged.set(group, `a journal record of type "${frame.kind}" is damaged`);
        return `a record of type "${frame.kind}" for Raft group ${group}`;
      case 'compacted':
      case 'checkpoint':
      case 'durable-mark':
      case 'pad':
        return `an internal journal record of type "${frame.kind}" (no user data)`;
    }
  }

  #entries(frame: Frame, payload: Uint8Array, { segment, readFrom }: ReplayedSegment): void {
    const { group, first, count, offset } = frame;
    const source: FrameSource = { segment: readFrom, start: 0 };
    const { commit, entries } = decodeEntries(payload, frame);
    const log = this.#log(group);
    const range = {
      group,
      first,
      last: first + count - 1,
      bytes: frameBytes(frame.length),
      offset,
    };
    if ((frame.flags & FRAME_COPIED) === 0) {
      log.put(first, entries);
      this.ledger.apply({ kind: 'entries', ...range, commit }, segment, source);
    } else {
      log.fill(entries);
      this.ledger.apply({ kind: 'copied', ...range }, segment, source);
    }
  }

  #loseEntries(frame: Frame, segment: number): string {
    const { group, first, count, term, offset } = frame;
    const last: Index = first + count - 1;
    if ((frame.flags & FRAME_COPIED) === 0) {
      this.#log(group).lose(first, count);
      const range = { group, first, last, bytes: frameBytes(frame.length), offset, commit: 0 };
      this.ledger.apply({ kind: 'entries', ...range }, segment);
    }
    return `entries ${first} to ${last} (term ${term}) of Raft group ${group}`;
  }

  /** Applies a checkpoint. It overrides the state replayed from earlier frames. */
  #checkpoint(checkpoint: Checkpoint): void {
    const named = new Set<GroupId>();
    for (const summary of checkpoint.groups) {
      const { group, last, mark } = summary;
      named.add(group);
      this.forgotten.delete(group);
      this.voteLost.delete(group);
      this.ledger.adopt(summary);
      const log = this.logs.get(group) ?? new GroupLog(last, { memory: this.#memory, group });
      this.logs.set(group, log);
      log.endAt(last);
      log.forget(mark?.index ?? 0);
    }
    for (const { group } of this.ledger.summaries()) {
      if (named.has(group)) continue;
      this.#forget(group);
      this.ledger.apply({ kind: 'forgotten', group }, 0);
    }
  }

  #forget(group: GroupId): void {
    this.logs.get(group)?.reset(0);
    this.logs.delete(group);
    this.damaged.delete(group);
    this.voteLost.delete(group);
    this.forgotten.add(group);
  }

  #log(group: GroupId): GroupLog {
    this.forgotten.delete(group);
    const known = this.logs.get(group);
    if (known !== undefined) return known;
    const log = new GroupLog(0, { memory: this.#memory, group });
    this.logs.set(group, log);
    return log;
  }
}
