import assert from 'node:assert/strict';
import { test } from 'node:test';

import { silentLogger } from '../../base/pure/logger.ts';
import { ManualClock } from '../../base/pure/manual-clock.ts';
import { Scope } from '../../base/system/scope.ts';
import { keepUpMemory } from './memory-upkeep.ts';
import type { Parts } from './parts.ts';

const MIB = 1_048_576;

/** The MiB of a database. */
type Sizes = Partial<Record<'log' | 'pages' | 'overhead' | 'rows', number>>;

/** Returns the databases whose cuts begin within two seconds, with 40 MiB for all logs. */
function cutsOf(all: readonly Sizes[], { cutsEnd = false, members = ['self'] } = {}): number[] {
  const clock = new ManualClock();
  const cuts: number[] = [];
  const sum = (name: keyof Sizes) => all.reduce((bytes, one) => bytes + (one[name] ?? 0) * MIB, 0);
  const replicas = all.map(({ log = 0, overhead = 0 }, group) => ({
    group,
    logBytes: log * MIB,
    core: { logOverheadBytes: overhead * MIB },
    compact(_trailingBytes: number, done: () => void) {
      cuts.push(group);
      if (cutsEnd) clock.after(1, done);
    },
  }));
  const machines = all.map(({ pages = 0, rows = 0 }) => ({
    fullDisk: { unsavedBytes: pages * MIB },
    changes: { unsavedBytes: rows * MIB },
  }));
  const limits = { allBytes: 40 * MIB };
  const logMemory = { bytes: sum('log'), overheadBytes: sum('overhead'), limits };
  const replica = (group: number) => replicas[group];
  const node = {
    options: { trailingBytes: 8 * MIB },
    machines: new Map(machines.entries()),
    host: {
      config: { members },
      groups: { awake: all.length, awakeIds: [...all.keys()], replica },
    },
    opened: {
      transport: { connected: () => [] },
      disks: { hangs: false },
      storage: { journal: { logMemory } },
    },
  };
  const scope = new Scope({ clock, logger: silentLogger });
  keepUpMemory({ node, clock, scope } as unknown as Parts);
  clock.advance(2000);
  return cuts;
}

test('the longest logs are cut, two at a time, and only while memory is short', () => {
  assert.deepEqual(cutsOf([{ log: 24 }]), []);
  assert.deepEqual(cutsOf([{ log: 10 }, { log: 12 }, { log: 14 }]), [2, 1]);
});

test('no log is cut whose checkpoint costs more than its temporary file', () => {
  assert.deepEqual(cutsOf([{ log: 20, pages: 11 }, { log: 15 }, { log: 0.5 }]), [1]);
});

test('what no file takes is worth any checkpoint', () => {
  assert.deepEqual(cutsOf([{ overhead: 1 }, { overhead: 10, pages: 99 }]), [1]);
  assert.deepEqual(cutsOf([{ rows: 1 }, { rows: 600, pages: 99 }]), [1]);
});

test('a cut that frees nothing is not repeated at once', () => {
  assert.deepEqual(cutsOf([{ log: 35 }], { cutsEnd: true }), [0]);
});

test('short logs that fill the memory cause no cuts of a busy one', () => {
  assert.deepEqual(cutsOf([{ log: 2 }, ...Array.from({ length: 40 }, () => ({ log: 0.8 }))]), []);
});

test('logs stay whole while a member is away', () => {
  assert.deepEqual(cutsOf([{ log: 35 }], { members: ['self', 'other'] }), []);
});
