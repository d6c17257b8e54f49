import assert from 'node:assert/strict';

import { MemoryDisk } from '../../base/disk/memory-disk.ts';
/** Shared helpers for journal tests: a manual clock and an in-memory model of a group's log. */
import type { Clock, Timer } from '../../base/pure/clock.ts';
import type { QuorliteError } from '../../base/pure/errors.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import type { Config } from '../raft/config.ts';
import type { SnapshotMark, Write } from '../raft/effects.ts';
import type { Entry, HardState, Index } from '../raft/entry.ts';
import type { RecoveredGroup } from './conclude.ts';
import { Journal, JOURNAL_DEFAULTS, type JournalOptions } from './journal.ts';
import type { RecoveryReport } from './report.ts';

export const CONFIG: Config = {
  voters: ['a', 'b', 'c'],
  votersOutgoing: [],
  learners: [],
  learnersNext: [],
  autoLeave: false,
  members: [],
};

/** A clock that advances only when the test requests it. */
export class TestClock implements Clock {
  #now = 0;
  #timers: { at: number; fire: () => void }[] = [];
  readonly #deferred: (() => void)[] = [];

  now(): number {
    return this.#now;
  }

  calendar(): number {
    return 1_700_000_000_000 + this.#now;
  }

  after(delayMs: number, fire: () => void): Timer {
    const timer = { at: this.#now + delayMs, fire };
    this.#timers.push(timer);
    return { cancel: () => (this.#timers = this.#timers.filter((other) => other !== timer)) };
  }

  defer(run: () => void): void {
    this.#deferred.push(run);
  }

  soon(run: () => void): void {
    this.defer(run);
  }

  /** Runs the oldest deferred callback, if there is one. */
  step(): void {
    this.#deferred.shift()?.();
  }

  /** Runs deferred callbacks, including newly deferred ones, until none is left. */
  drain(): void {
    for (let run = this.#deferred.shift(); run !== undefined; run = this.#deferred.shift()) run();
  }

  /** Advances the time and fires the timers that become due. */
  advance(ms: number): void {
    const end = this.#now + ms;
    this.drain();
    for (;;) {
      const due = this.#timers.filter(({ at }) => at <= end).sort((a, b) => a.at - b.at)[0];
      if (due === undefined) break;
      this.#timers = this.#timers.filter((timer) => timer !== due);
      this.#now = Math.max(this.#now, due.at);
      due.fire();
      this.drain();
    }
    this.#now = end;
  }
}

/** Creates an in-memory disk whose background syncs complete when the test calls `clock.drain`. */
export function testDisk(clock: TestClock): MemoryDisk {
  const disk = new MemoryDisk({ later: (run) => clock.defer(run) });
  disk.makeDirectory('/data');
  return disk;
}

/** An open journal with its recovery result and the events that it reported. */
export interface Opened {
  readonly journal: Journal;
  readonly groups: Map<GroupId, RecoveredGroup>;
  readonly report: RecoveryReport;
  readonly fatal: QuorliteError[];
  readonly space: boolean[];
}

export const IDENTITY = { cluster: null, node: 'a', incarnation: '0123456789abcdef' } as const;

export function openTestJournal(
  disk: MemoryDisk,
  clock: Clock,
  options: Partial<JournalOptions> = {},
): Opened {
  const fatal: QuorliteError[] = [];
  const space: boolean[] = [];
  const opened = Journal.open({
    ...JOURNAL_DEFAULTS,
    segmentBytes: 8192,
    spares: 1,
    sync: 'inline',
    disk,
    clock,
    directory: '/data/journal',
    metaPath: '/data/meta',
    identity: IDENTITY,
    onFatal: (error) => fatal.push(error),
    onSpace: (low) => space.push(low),
    ...options,
  });
  return { ...opened, fatal, space };
}

/** Builds a write with the given fields and empty defaults for the rest. */
export function writeOf(parts: Partial<Write>): Write {
  const nothing = { hardState: null, installed: null, entries: [], compacted: null, commit: 0 };
  return { ticket: 0, ...nothing, ...parts };
}

/** Builds consecutive entries of one term, each with distinct data. */
export function entriesFrom(first: Index, count: number, term = 1, bytes = 40): Entry[] {
  return Array.from({ length: count }, (_unused, at) => {
    const data = new Uint8Array(bytes).fill((first + at + term * 7) % 256);
    return { index: first + at, term, kind: 'normal', data };
  });
}

export function markAt(index: Index, term = 1): SnapshotMark {
  return { index, term, config: CONFIG };
}

/** The expected state of a group after the writes so far. */
export class ModelGroup {
  hardState: HardState = { term: 0, vote: null };
  mark: SnapshotMark | null = null;
  entries: Entry[] = [];

  get last(): Index {
    return this.entries.at(-1)?.index ?? this.mark?.index ?? 0;
  }

  /** Returns the mark with which Raft compacts the log through `index`. */
  markOf(index: Index): SnapshotMark {
    const entry = this.entries.find((one) => one.index === index);
    assert(entry !== undefined, `The model has no entry ${index}`);
    return markAt(index, entry.term);
  }

  apply(write: Write): void {
    this.hardState = write.hardState ?? this.hardState;
    if (write.installed !== null) {
      this.mark = write.installed;
      this.entries = [];
    }
    const first = write.entries[0]?.index ?? Number.POSITIVE_INFINITY;
    this.entries = [...this.entries.filter(({ index }) => index < first), ...write.entries];
    const { compacted } = write;
    if (compacted !== null) {
      this.mark = compacted;
      this.entries = this.entries.filter(({ index }) => index > compacted.index);
    }
  }

  copy(): ModelGroup {
    const twin = new ModelGroup();
    twin.hardState = this.hardState;
    twin.mark = this.mark;
    twin.entries = [...this.entries];
    return twin;
  }
}

/** Formats a group's term, vote, snapshot position and entries as a string, for comparisons. */
export function describeGroup(group: {
  readonly hardState: HardState;
  readonly mark: SnapshotMark | null;
  readonly entries: Iterable<Entry>;
}): string {
  const { hardState, mark, entries } = group;
  const list = [...entries].map(
    ({ index, term, kind, data }) =>
      `${index}/${term}/${kind}/${Buffer.from(data).toString('hex')}`,
  );
  const start = mark === null ? 'start' : `mark ${mark.index}/${mark.term}`;
  return [`term ${hardState.term} vote ${hardState.vote ?? '-'}`, start, ...list].join('\n');
}
