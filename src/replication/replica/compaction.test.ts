import assert from 'node:assert/strict';
import { test } from 'node:test';

import { ManualClock } from '../../base/pure/manual-clock.ts';
import { Sfc32 } from '../../base/pure/prng.ts';
import { entriesFrom } from '../journal/harness.suite.ts';
import { EMPTY_CONFIG } from '../raft/config-codec.ts';
import type { Index } from '../raft/entry.ts';
import { Raft } from '../raft/raft.ts';
import { Compaction, type CompactionOptions, PERSIST_DEFAULT } from './compaction.ts';
import { IdleMachine } from './machine.suite.ts';
import { Measures } from './measures.ts';

/** The size of each test entry in the log. */
const ENTRY_BYTES = 100;

/** A state machine whose `persist` calls complete only when the test completes them. */
class SlowMachine extends IdleMachine {
  readonly asked: ((durable: Index) => void)[] = [];

  override persist(done: (durable: Index) => void): void {
    this.asked.push(done);
  }
}

/** A follower whose log holds entries 1 to 20, all applied. */
class Fixture {
  readonly clock = new ManualClock();
  readonly machine = new SlowMachine(20);
  readonly raft = new Raft(
    { id: 'a', group: 1 },
    {
      hardState: { term: 1, vote: null },
      mark: { index: 0, term: 0, config: { ...EMPTY_CONFIG, voters: ['a', 'b'] } },
      entries: entriesFrom(1, 20, 1, ENTRY_BYTES - 24),
      commit: 20,
      applied: 20,
      recovering: false,
    },
    new Sfc32(1, 2),
    0,
  );
  readonly compaction: Compaction;
  applied = 20;

  constructor(trailingBytes = 0, others: Pick<CompactionOptions, 'askOthers'> = {}) {
    this.compaction = new Compaction({
      core: this.raft,
      machine: this.machine,
      clock: this.clock,
      measures: new Measures(),
      compactBytes: 30 * ENTRY_BYTES,
      persist: PERSIST_DEFAULT,
      trailingBytes,
      applied: () => this.applied,
      schedule: () => {},
      ...others,
    });
  }

  /** Appends and applies `count` entries, as if the leader had sent them. */
  grow(count: number): void {
    const { raft } = this;
    const previous = { index: raft.last, term: 1 };
    const entries = entriesFrom(raft.last + 1, count, 1, ENTRY_BYTES - 24);
    this.applied = raft.last + count;
    const echo = { readSequence: 0, sentAtMs: 0, term: 1 };
    const message = { kind: 'append', from: 'b', to: 'a', previous, entries, ...echo } as const;
    raft.step({ ...message, commit: this.applied }, 0);
    const write = raft.takeEffects()?.write ?? assert.fail();
    raft.ioDone(write.ticket);
    raft.takeEffects();
    raft.applied(this.applied);
    this.compaction.wrote(write);
  }

  /**
   * Compacts the log, with the state machine reporting that it has saved all entries up to index
   * `durable`. Returns whether the log shrank.
   */
  compact(trailingBytes: number, durable: Index): boolean {
    let compacted: boolean | null = null;
    this.compaction.compact(trailingBytes, (outcome) => {
      compacted = outcome;
    });
    this.persisted(durable);
    return compacted ?? assert.fail('the compaction did not finish');
  }

  persisted(durable = this.applied): void {
    (this.machine.asked.pop() ?? assert.fail('persist() was not called'))(durable);
  }

  tick(): void {
    this.compaction.tick(this.clock.now());
  }
}

const TRAILING = [
  { bytes: 0, first: 21 },
  { bytes: 1, first: 20 },
  { bytes: 3 * ENTRY_BYTES, first: 18 },
  { bytes: 3 * ENTRY_BYTES + 1, first: 17 },
];

test('compact() keeps the fewest entries that add up to at least trailingBytes', () => {
  for (const { bytes, first } of TRAILING) {
    const fixture = new Fixture();
    assert.equal(fixture.compact(bytes, 20), true);
    assert.equal(fixture.raft.first, first, `${bytes} bytes`);
    assert.equal(fixture.compaction.logBytes, (21 - first) * ENTRY_BYTES);
  }
});

test('S5: compact() never removes entries beyond the durable state', () => {
  const fixture = new Fixture();
  assert.equal(fixture.compact(0, 13), true);
  assert.equal(fixture.raft.first, 14);
  assert.equal(fixture.compact(0, 13), false, 'no entries are left to compact');
});

test('compact() never removes entries pinned for followers', () => {
  const fixture = new Fixture();
  const { compaction, raft } = fixture;
  compaction.pin('b', 12);
  compaction.pin('c', 7);
  fixture.compact(0, 20);
  assert.equal(raft.first, 8);
  compaction.unpin('c');
  fixture.compact(0, 20);
  assert.equal(raft.first, 13);
  assert.equal(fixture.compact(0, 20), false);
});

test('wrote() compacts a log at its size limit, one compaction at a time', () => {
  const fixture = new Fixture(5 * ENTRY_BYTES);
  const { machine, raft } = fixture;
  fixture.grow(9);
  assert.equal(machine.asked.length, 0);
  fixture.grow(1);
  fixture.grow(30);
  assert.equal(machine.asked.length, 1);
  // The checkpoint started at entry 30, so it covers the entries up to 30.
  fixture.persisted(30);
  assert.equal(raft.first, 31);
  fixture.grow(14);
  assert.equal(machine.asked.length, 0);
  fixture.grow(1);
  fixture.persisted();
  assert.equal(raft.first, raft.last - 4);
});

test('wrote() does not checkpoint continuously while the log is pinned', () => {
  const fixture = new Fixture();
  const { compaction, machine, raft } = fixture;
  compaction.pin('b', 0);
  let checkpoints = 0;
  for (let last = 21; last <= 200; last++) {
    fixture.grow(1);
    if (machine.asked.length === 0) continue;
    checkpoints++;
    fixture.persisted();
  }
  // The first checkpoint runs at entry 30. Another follows every 15 entries, up to entry 195.
  assert.deepEqual([checkpoints, raft.first], [12, 1]);
  compaction.unpin('b');
  fixture.grow(15);
  fixture.persisted();
  assert.equal(raft.first, raft.last + 1);
  fixture.grow(29);
  assert.equal(machine.asked.length, 0, 'the compaction threshold must be reset');
});

test('tick() starts a checkpoint within a minute of a change', () => {
  const fixture = new Fixture();
  const { clock, machine } = fixture;
  const advance = (seconds: number): number => {
    clock.advance(seconds * 1000);
    fixture.tick();
    return machine.asked.length;
  };
  assert.equal(advance(61), 0, 'an unchanged state needs no checkpoint');
  fixture.grow(1);
  assert.equal(advance(58), 0);
  assert.equal(advance(2), 1);
  assert.equal(advance(70), 1, 'only one checkpoint may run at a time');
  fixture.persisted();
  fixture.grow(1);
  assert.equal(advance(59), 0);
  assert.equal(advance(1), 1);
});

for (const [held, first] of [
  [0, 27],
  [28, 29],
  [31, 32],
] as const) {
  test(`tick() trims the trailing entries to ${first} if the others have ${held}`, () => {
    const fixture = new Fixture(5 * ENTRY_BYTES, { askOthers: (_index, done) => done(held) });
    fixture.grow(10);
    fixture.persisted();
    assert.equal(fixture.raft.first, 26, 'a compaction by size keeps them');
    fixture.grow(1);
    fixture.clock.advance(61_000);
    fixture.tick();
    fixture.persisted();
    assert.equal(fixture.raft.first, first);
  });
}

test('no checkpoint or compaction runs while compaction is paused', () => {
  const fixture = new Fixture();
  const { clock, compaction, machine, raft } = fixture;
  const told: boolean[] = [];
  compaction.compact(0, (compacted) => told.push(compacted));
  compaction.paused = true;
  fixture.persisted();
  assert.deepEqual([told, raft.first], [[false], 1]);
  compaction.compact(0, (compacted) => told.push(compacted));
  fixture.grow(100);
  clock.advance(100_000);
  fixture.tick();
  assert.deepEqual([told, machine.asked.length], [[false, false], 0]);
  compaction.paused = false;
  fixture.tick();
  assert.equal(machine.asked.length, 1);
});

test('tick() puts a checkpoint off for most of the delay that the machine allows', () => {
  const fixture = new Fixture();
  const { clock, compaction, machine } = fixture;
  Object.assign(machine, { checkpointDelayMs: 15 * 60_000 });
  compaction.compact(0, () => {});
  machine.asked.pop()?.(fixture.applied);
  const minutes: number[] = [];
  for (let minute = 1; minute <= 30; minute++) {
    fixture.grow(1);
    clock.advance(60_000);
    compaction.tick(clock.now());
    if (machine.asked.length > 0) minutes.push(minute);
    machine.asked.pop()?.(fixture.applied);
  }
  assert.deepEqual(minutes, [12, 24]);
});
