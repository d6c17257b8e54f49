// Tier: long

/**
 * Repeatedly writes to the journal, injects a failure at a random disk call, and restarts. A
 * failure is a killed process (the page cache survives), a power loss (unsynced sectors may be
 * lost), or an I/O error that stops the node. Failures are also injected during startup.
 *
 * Every acknowledged write must survive, unless a snapshot has replaced it. These failures never
 * damage synced data, so the journal must never report that a Raft group has lost data.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';

import * as fc from 'fast-check';

import { type DiskFault, MemoryDisk } from '../../base/disk/memory-disk.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import { below, Sfc32 } from '../../base/pure/prng.ts';
import type { Write } from '../raft/effects.ts';
import {
  describeGroup,
  entriesFrom,
  markAt,
  ModelGroup,
  openTestJournal,
  type Opened,
  TestClock,
  writeOf,
} from './harness.suite.ts';

const CYCLES = 30;
const GROUPS = 3;

/** One of the states that recovery is allowed to return for a group. */
interface State {
  readonly model: ModelGroup;
  acknowledged: boolean;
}

class CrashLoop {
  readonly #random: Sfc32;
  readonly #disk: MemoryDisk;
  readonly #segmentBytes: number;
  readonly #spares: number;
  readonly #sync: 'inline' | 'background';
  #clock = new TestClock();
  #states = new Map<GroupId, State[]>();
  readonly #history: string[] = [];
  /** True once an injected fault has stopped the simulated process. */
  #faulted = false;

  constructor(seed: number) {
    this.#random = new Sfc32(seed, 2);
    this.#disk = new MemoryDisk({ later: (run) => this.#clock.defer(run) });
    this.#disk.makeDirectory('/data');
    this.#segmentBytes = this.#pick([8192, 16_384, 65_536]);
    this.#spares = below(this.#random, 3);
    this.#sync = this.#pick(['inline', 'background']);
    this.#record(`${this.#segmentBytes} bytes, ${this.#spares} spares, ${this.#sync}`);
  }

  run(): void {
    for (let cycle = 0; cycle < CYCLES; cycle++) {
      if (this.#percent(40)) this.#schedule(below(this.#random, 12));
      const opened = this.#start();
      if (opened !== null) {
        this.#check(opened);
        if (!this.#faulted) this.#work(opened);
      }
      this.#end();
    }
    const opened = this.#start();
    assert(opened !== null);
    this.#check(opened);
  }

  /** Opens the journal. Returns null if an injected fault interrupted the startup. */
  #start(): Opened | null {
    this.#clock = new TestClock();
    // On a disk that seems to be full, the journal continues its newest segment.
    const freeBytes = this.#pick([0, Number.POSITIVE_INFINITY]);
    this.#disk.freeBytes = () => freeBytes;
    this.#record(`start with ${freeBytes} free bytes`);
    try {
      return openTestJournal(this.#disk, this.#clock, {
        segmentBytes: this.#segmentBytes,
        spares: this.#spares,
        sync: this.#sync,
      });
    } catch (error) {
      assert(this.#faulted, `${String(error)}\n${this.#history.join('\n')}`);
      return null;
    }
  }

  #work(opened: Opened): void {
    if (this.#percent(80)) this.#schedule(below(this.#random, 80));
    for (let step = 5 + below(this.#random, 30); step > 0 && !this.#faulted; step--) {
      const dice = below(this.#random, 10);
      if (dice < 6) this.#write(opened, this.#percent(70) ? 0 : below(this.#random, GROUPS));
      else if (dice < 8) opened.journal.flush();
      else if (dice < 9) this.#clock.drain();
      else this.#clock.advance(below(this.#random, 40));
    }
    if (!this.#faulted && this.#percent(20)) opened.journal.close();
    if (!this.#faulted) assert.deepEqual(opened.fatal, [], this.#history.join('\n'));
  }

  /** Schedules a random fatal fault after `calls` more disk calls. */
  #schedule(calls: number): void {
    const at = this.#disk.calls + calls;
    const fault = this.#pick<'killed' | 'disk' | 'short'>(['killed', 'killed', 'disk', 'short']);
    this.#disk.fault = ({ operation, path, number }): DiskFault | null => {
      if (this.#faulted) return 'killed';
      if (number < at || operation === 'read' || operation === 'list') return null;
      if (fault === 'short' && operation !== 'write') return null;
      this.#faulted = true;
      this.#record(`${fault} at ${operation} ${path}`);
      return fault === 'short' ? { wroteBytes: below(this.#random, 4096) } : fault;
    };
  }

  #end(): void {
    const power = this.#percent(50);
    this.#disk.fault = null;
    this.#faulted = false;
    this.#record(power ? 'power loss' : 'end of the process');
    if (!power) {
      this.#disk.kill();
      return;
    }
    const percent = this.#pick([0, 50, 50, 90, 100]);
    this.#disk.crash(() => this.#percent(percent));
  }

  #write(opened: Opened, group: GroupId): void {
    const states = this.#statesOf(group);
    const before = states.at(-1)?.model ?? new ModelGroup();
    const committed = states.findLast(({ acknowledged }) => acknowledged)?.model.last ?? 0;
    const write = this.#someWrite(before, Math.min(committed, before.last));
    // The journal stores these parts of a write in separate frames, and a crash may keep only the
    // first few. The state after each part is therefore a valid recovery result.
    const parts: Write[] = [
      writeOf({ hardState: write.hardState }),
      writeOf({ installed: write.installed }),
      writeOf({ entries: write.entries }),
      writeOf({ compacted: write.compacted }),
    ];
    let model = before;
    for (const part of parts) {
      model = model.copy();
      model.apply(part);
      states.push({ model, acknowledged: false });
    }
    const last = states.at(-1);
    opened.journal.append(group, write, () => {
      assert(!this.#faulted, 'a write was acknowledged after the fatal fault');
      if (last !== undefined) last.acknowledged = true;
      if (this.#percent(20)) this.#write(opened, group);
    });
    if (this.#percent(60)) opened.journal.flush();
  }

  #someWrite(model: ModelGroup, committed: number): Write {
    const { term } = model.hardState;
    const start = model.mark?.index ?? 0;
    const dice = below(this.#random, 20);
    if (dice === 0 || term === 0) {
      const entries = entriesFrom(model.last + 1, below(this.#random, 2), term + 1);
      return writeOf({
        hardState: { term: term + 1, vote: this.#pick(['a', 'b', null]) },
        entries,
      });
    }
    if (dice === 1) return writeOf({ installed: markAt(model.last + 5, term) });
    const entries = this.#someEntries(model, dice === 2 ? Math.max(start, committed) : model.last);
    if (dice < 6 && committed > start) {
      const index = start + 1 + below(this.#random, committed - start);
      return writeOf({ compacted: model.markOf(index), commit: committed, entries });
    }
    return writeOf({ entries, commit: committed });
  }

  /** Generates 1 to 3 consecutive entries, starting at a random index greater than `from`. */
  #someEntries(model: ModelGroup, from: number): Write['entries'] {
    const after = from + below(this.#random, model.last - from + 1);
    const bytes = this.#pick([0, 10, 100, 300, 700, 2000, 9000]);
    return entriesFrom(after + 1, 1 + below(this.#random, 3), model.hardState.term, bytes);
  }

  #check({ groups, report, fatal }: Opened): void {
    const history = (): string =>
      [...this.#history.slice(-12), JSON.stringify(report, null, 1)].join('\n');
    if (!this.#faulted) assert.deepEqual(fatal, [], history());
    assert.equal(report.unknownGroups, null, history());
    for (const { verdict } of report.findings)
      assert.match(verdict, /^(torn|harmless)$/, history());
    const next = new Map<GroupId, State[]>();
    for (const [group, states] of this.#states) {
      const found = groups.get(group);
      assert.equal(found?.recovering ?? null, null, history());
      const text = describeGroup(found ?? new ModelGroup());
      const acknowledged = states.findLastIndex((state) => state.acknowledged);
      const match = states.findIndex(
        ({ model }, at) => at >= acknowledged && describeGroup(model) === text,
      );
      const model = states[match]?.model;
      assert(model !== undefined, `group ${group} was recovered as\n${text}\n${history()}`);
      // The state that recovery returned must survive the next restart, like an acknowledged write.
      next.set(group, [{ model, acknowledged: true }]);
    }
    this.#states = next;
  }

  #statesOf(group: GroupId): State[] {
    const known = this.#states.get(group);
    if (known !== undefined) return known;
    const states: State[] = [{ model: new ModelGroup(), acknowledged: true }];
    this.#states.set(group, states);
    return states;
  }

  #record(what: string): void {
    this.#history.push(what);
  }

  #percent(percent: number): boolean {
    return below(this.#random, 100) < percent;
  }

  #pick<T>(choices: readonly [T, ...T[]]): T {
    return choices[below(this.#random, choices.length)] ?? choices[0];
  }
}

test('Journal keeps acknowledged writes after a crash at any disk call', async () => {
  // Set CRASH_LOOPS for a longer test. 2000 runs take about a minute.
  const numRuns = Number(process.env['CRASH_LOOPS'] ?? 60);
  await fc.assert(
    fc.property(fc.integer({ min: 0, max: 0x7fffffff }), (seed) => new CrashLoop(seed).run()),
    { numRuns },
  );
});
