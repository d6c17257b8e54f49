import assert from 'node:assert/strict';
import { test } from 'node:test';

import { ManualClock } from '../../base/pure/manual-clock.ts';
import type { Entry, Index } from '../raft/entry.ts';
import { Applier } from './applier.ts';
import { IdleMachine } from './machine.suite.ts';

/** Records the applied entries, and rejects those from index `damagedFrom` on. */
class ScriptedMachine extends IdleMachine {
  readonly ranges: { readonly entries: readonly Index[]; readonly through: Index }[] = [];
  damagedFrom = Infinity;
  readonly #clock: ManualClock;

  constructor(clock: ManualClock) {
    super(0);
    this.#clock = clock;
  }

  override apply(entries: readonly Entry[], through: Index): boolean {
    if (through >= this.damagedFrom) return false;
    this.#clock.pass(2);
    this.ranges.push({ entries: entries.map(({ index }) => index), through });
    return true;
  }
}

function setup(entries: readonly Entry[]) {
  const clock = new ManualClock();
  const machine = new ScriptedMachine(clock);
  const told: string[] = [];
  const applier = new Applier({
    machine,
    clock,
    port: {
      entries: (after, through) => entries.filter((e) => e.index > after && e.index <= through),
      last: () => entries.at(-1)?.index ?? 0,
      onApplied: (range, through) => {
        told.push(`${range.length} entries through ${through}`);
      },
      onDamaged: () => {
        told.push('damaged');
      },
    },
  });
  return { machine, clock, told, applier };
}

function entry(index: number, kind: Entry['kind'] = 'normal'): Entry {
  return { index, term: 1, kind, data: new Uint8Array(1) };
}

function entriesThrough(last: number): Entry[] {
  return Array.from({ length: last }, (_unused, at) => entry(at + 1));
}

test('advance() applies entries immediately, and never twice', () => {
  const { applier, told } = setup(entriesThrough(4));
  applier.advance(1);
  applier.advance(4);
  applier.advance(2);
  assert.deepEqual(told, ['1 entries through 1', '3 entries through 4']);
  assert.equal(applier.applied, 4);
});

test('advance() skips no-op and configuration entries, but counts them as applied', () => {
  const { machine, applier, told } = setup([entry(1, 'noop'), entry(2), entry(3, 'config')]);
  applier.advance(3);
  assert.deepEqual(machine.ranges, [{ entries: [2], through: 3 }]);
  assert.deepEqual(told, ['3 entries through 3']);
});

test('advance() yields to other events during a long backlog', () => {
  const { machine, applier, clock } = setup(entriesThrough(30));
  const through = (): Index[] => machine.ranges.map((range) => range.through);
  applier.advance(29);
  // The applier has yielded to the event loop. Another commit must not make it resume early.
  applier.advance(30);
  assert.deepEqual(through(), [4, 8, 12]);
  clock.settle();
  assert.deepEqual(through(), [4, 8, 12, 16, 20, 24, 28, 30]);
});

test('advance() yields after a large entry', () => {
  const large = { ...entry(2), data: new Uint8Array(100_000) };
  const { applier, clock } = setup([entry(1), large, entry(3)]);
  applier.advance(3);
  assert.equal(applier.applied, 2);
  clock.settle();
  assert.equal(applier.applied, 3);
});

test('S3: pause() stops applying entries, and resume() continues from the new state', () => {
  const { machine, applier, clock } = setup(entriesThrough(20));
  applier.advance(15);
  applier.pause();
  clock.settle();
  applier.advance(20);
  assert.equal(applier.applied, 12);
  applier.resume(19);
  assert.deepEqual(machine.ranges.at(-1), { entries: [20], through: 20 });
});

test('resume() does not wait for committed entries that are no longer in the log', () => {
  const log = entriesThrough(4);
  const { applier, told } = setup(log);
  applier.advance(4);
  applier.pause();
  log.length = 2;
  applier.resume(2);
  assert.equal(applier.applied, 2);
  log.push(entry(3));
  applier.advance(3);
  assert.deepEqual(told, ['4 entries through 4', '1 entries through 3']);
});

test('if apply() fails, the applier reports damage and pauses until resume()', () => {
  const { machine, applier, told } = setup(entriesThrough(9));
  machine.damagedFrom = 3;
  applier.advance(2);
  applier.advance(4);
  applier.advance(5);
  assert.deepEqual(told, ['2 entries through 2', 'damaged']);
  assert.equal(applier.applied, 2);
  machine.damagedFrom = Infinity;
  applier.resume(3);
  assert.deepEqual(machine.ranges.at(-1), { entries: [4, 5], through: 5 });
});
