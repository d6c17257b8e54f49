// Tier: long

/**
 * Runs a short workload and interrupts it at each disk call in turn, both by killing the process
 * and by a power loss. Afterwards the journal must open, contain every acknowledged write, and
 * report no possible data loss.
 *
 * A power loss can drop any of the unsynced changes. If there are few, the test tries dropping
 * every subset. Otherwise it tries dropping each single change, keeping each single change, and
 * dropping every prefix and every suffix of the list of changes.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { MemoryDisk, Volatile } from '../../base/disk/memory-disk.ts';
import {
  describeGroup,
  entriesFrom,
  markAt,
  ModelGroup,
  openTestJournal,
  type Opened,
  TestClock,
  testDisk,
  writeOf,
} from './harness.suite.ts';

/**
 * A power loss can drop any subset of the unsynced disk changes. If there are at most this many
 * changes, the test tries every subset.
 */
const EXHAUSTIVE = 6;

const OPTIONS = [
  { spares: 0, sync: 'inline' },
  { spares: 1, sync: 'background' },
] as const;

/** The states that the journal's content went through before the crash. */
interface History {
  /** The initial state, followed by the state after each write. */
  readonly models: ModelGroup[];
  /**
   * The index in `models` of the last acknowledged state. Recovery must not return an older one.
   */
  acknowledged: number;
}

/**
 * Runs the operations that the test interrupts. Opens a journal, writes and compacts entries so
 * that segment files are created and deleted, lets the journal idle, and reopens it.
 */
function runWorkload(
  { disk, clock }: { readonly disk: MemoryDisk; readonly clock: TestClock },
  history: History,
  options: (typeof OPTIONS)[number],
): void {
  let { journal } = openTestJournal(disk, clock, options);
  const write = (parts: Parameters<typeof writeOf>[0]): void => {
    const model = (history.models.at(-1) ?? new ModelGroup()).copy();
    model.apply(writeOf(parts));
    const at = history.models.push(model) - 1;
    journal.append(1, writeOf(parts), () => (history.acknowledged = at));
    journal.flush();
    clock.drain();
  };
  write({ hardState: { term: 1, vote: 'a' } });
  write({ entries: entriesFrom(1, 3, 1, 300) });
  clock.advance(30);
  write({ entries: entriesFrom(4, 1, 1, 2500) });
  write({ hardState: { term: 2, vote: 'b' } });
  write({ entries: entriesFrom(4, 2, 2, 700) });
  write({ compacted: markAt(4, 2) });
  write({ entries: entriesFrom(6, 1, 2, 2600) });
  clock.advance(30);
  disk.kill();
  ({ journal } = openTestJournal(disk, clock, options));
  write({ entries: entriesFrom(7, 1, 2, 100) });
  journal.close();
}

/** Runs the workload and kills it at disk call `end`. Returns null if it finishes earlier. */
function dieAt(
  end: number,
  options: (typeof OPTIONS)[number],
): { readonly disk: MemoryDisk; readonly history: History } | null {
  const clock = new TestClock();
  const disk = testDisk(clock);
  let died = false;
  disk.fault = ({ number, operation }) => {
    died ||= number >= end && operation !== 'read' && operation !== 'list';
    return died ? 'killed' : null;
  };
  const history: History = { models: [new ModelGroup()], acknowledged: 0 };
  try {
    runWorkload({ disk, clock }, history, options);
  } catch (error) {
    // Opening the journal throws if a disk call fails.
    assert.match(String(error), /the process died/);
  }
  disk.fault = null;
  return died ? { disk, history } : null;
}

/**
 * Returns one function per simulated power loss. Each function takes the number of an unsynced
 * change, from 0 to `count - 1`, and returns true if that change is lost.
 */
function losses(count: number): ((at: number) => boolean)[] {
  if (count <= EXHAUSTIVE) {
    return Array.from({ length: 1 << count }, (_, set) => (at: number) => (set & (1 << at)) !== 0);
  }
  const all = Array.from({ length: count }, (_, one) => [
    (at: number) => at === one,
    (at: number) => at !== one,
    (at: number) => at < one,
    (at: number) => at >= one,
  ]);
  return [...all.flat(), () => false];
}

/**
 * Returns a function that numbers the unsynced disk changes, so that a test can choose by number
 * which ones to lose. All sectors of a temporary file get the same number and are lost together.
 * This reduces the number of combinations to test.
 */
function numbered(): (what: Volatile) => number {
  const known = new Map<string, number>();
  return (what) => {
    const own = what.kind === 'name' ? `name ${known.size}` : `${what.path} ${what.offset}`;
    const key = what.path.endsWith('.tmp') && what.kind === 'sector' ? what.path : own;
    const at = known.get(key) ?? known.size;
    known.set(key, at);
    return at;
  };
}

function check(disk: MemoryDisk, history: History, what: string): void {
  const texts = [1, 2].map((start) => {
    let opened: Opened;
    try {
      opened = openTestJournal(disk, new TestClock(), { spares: 0 });
    } catch (error) {
      return assert.fail(`${what}, start ${start}: ${String(error)}`);
    }
    const { groups, report } = opened;
    for (const { verdict } of report.findings) assert.match(verdict, /^(torn|harmless)$/, what);
    const found = groups.get(1) ?? null;
    assert.equal(found?.recovering ?? null, null, what);
    disk.crash(() => true);
    return describeGroup(found ?? new ModelGroup());
  });
  assert.equal(texts[0], texts[1], `${what}: the second start recovered a different state`);
  const allowed = history.models.slice(history.acknowledged).map((model) => describeGroup(model));
  assert(allowed.includes(texts[0] ?? ''), `${what} was recovered as\n${texts[0]}`);
}

for (const options of OPTIONS) {
  const name = `${options.spares} spares, ${options.sync}`;
  test(`L1, L5: a crash at any disk call loses no acknowledged write: ${name}`, () => {
    let crashes = 0;
    for (let end = 0; ; end++) {
      const crashed = dieAt(end, options);
      if (crashed === null) break;
      const number = numbered();
      let count = 0;
      const { disk, history } = crashed;
      disk.crash((asked) => {
        count = Math.max(count, number(asked) + 1);
        return false;
      });
      check(disk, history, `call ${end}, nothing lost`);
      for (const [pattern, lost] of losses(count).entries()) {
        const again = dieAt(end, options);
        if (again === null) break;
        const numberAgain = numbered();
        again.disk.crash((asked) => lost(numberAgain(asked)));
        check(
          again.disk,
          again.history,
          `call ${end}, pattern ${pattern} of ${count} unsynced changes`,
        );
        crashes++;
      }
      const killed = dieAt(end, options);
      killed?.disk.kill();
      if (killed !== null) check(killed.disk, killed.history, `call ${end}, process killed`);
    }
    assert(crashes > 300, `only ${crashes} crashes were tested`);
  });
}
