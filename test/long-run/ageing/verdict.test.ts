import assert from 'node:assert/strict';
import { test } from 'node:test';

import { CONTROL_PLAN, MACHINE_IDS, sampleSecondsOf, VOLUME_PLANS } from './plan.ts';
import type { AgeingEvent, Readings } from './recording.ts';
import { judgeAgeing } from './verdict.ts';

interface Moment {
  readonly hours: number;
  readonly machines: Record<string, Readings>;
  readonly steady: Readings;
  readonly latenciesMs: Record<string, number[]>;
}

const SAMPLE_S = sampleSecondsOf(7200);
const BEGIN: AgeingEvent = { kind: 'begin', durationS: 7200 };
const END: AgeingEvent = { kind: 'end' };

/** Each reading's usual value, and a leak in an hour. */
const LEAKS = [
  ['node.memoryMib', 150, 30],
  ['mounts.memoryMib', 170, 30],
  ['commands.memoryMib', 170, 30],
  ['metric.nodejs_heap_size_used_bytes', 40e6, 15e6],
  ['metric.quorlite_log_bytes', 30e6, 25e6],
  ['journal.diskMib', 96, 32],
  ['history.diskMib', 20, 8],
  ['databases.diskMib', 160, 25],
  ['blobs.diskMib', 60, 12],
  ['volumes.diskMib', 0, 5],
  ['node.deletedMib', 0, 5],
  ['history.files', 100, 20],
  ['volumes.files', 80, 10],
  ['node.descriptors', 200, 10],
  ['node.series', 1000, 50],
  ['mounts.threads', 80, 10],
  ['others.processes', 14, 2],
  ['machine.mountPoints', 20, 2],
] as const;

/** Judges a level run in which `change` has edited each sample. */
function failuresOf(change: (moment: Moment) => void, events = [BEGIN, END]): string {
  const samples = Array.from({ length: 7200 / SAMPLE_S }, (_, at) => {
    const atS = at * SAMPLE_S;
    const usual = Object.fromEntries(LEAKS.map(([name, value]) => [name, value]));
    const steady: Readings = { ...usual, 'node.cpuS': atS / 10, 'node.writtenMib': atS };
    const machines = {
      ...Object.fromEntries(MACHINE_IDS.map((id) => [id, { ...steady }])),
      n1: steady,
    };
    const latenciesMs = Object.fromEntries(
      [...VOLUME_PLANS, CONTROL_PLAN].map(({ name }) => [name, [8]]),
    );
    change({ hours: atS / 3600, machines, steady, latenciesMs });
    return { atS, load: 1, machines, latenciesMs };
  });
  return judgeAgeing({ samples, events }).failures.join('\n');
}

test('judgeAgeing() passes warming up, cycles, peaks and reboots', () => {
  const failures = failuresOf(({ hours, steady, machines }) => {
    steady['node.memoryMib'] = Math.min(150, 300 * hours);
    steady['journal.diskMib'] = 48 + 400 * (hours % 0.13);
    steady['node.cpuS'] = 360 * (hours % 0.7);
    if (hours > 1.9) steady['node.descriptors'] = 900;
    if (hours % 0.5 < 0.08) delete machines['n3'];
  });
  assert.equal(failures, '');
});

for (const [name, usual, leak] of LEAKS) {
  test(`judgeAgeing() fails if ${name} grows by ${leak} in an hour`, () => {
    const failures = failuresOf(({ hours, steady }) => (steady[name] = usual + leak * hours));
    assert.match(failures, new RegExp(`^n1 ${name} grows: .*$`));
  });
}

test('judgeAgeing() fails if a kind of file appears late', () => {
  const failures = failuresOf(({ hours, steady }) => {
    if (hours > 1) steady['snapshots.diskMib'] = 30;
  });
  assert.match(failures, /^n1 snapshots.diskMib grows: 0.0, 30.0, 30.0/);
});

test('judgeAgeing() fails if the same work costs ever more', () => {
  for (const name of ['node.cpuS', 'node.writtenMib']) {
    const failures = failuresOf(({ hours, steady }) => (steady[name] = 400 * hours ** 1.5));
    assert.match(failures, new RegExp(`^n1 ${name} a minute grows: .*$`));
  }
});

test('judgeAgeing() compares latency with the control', () => {
  const slowing = (...names: string[]): string =>
    failuresOf(({ hours, latenciesMs }) => {
      for (const name of names) latenciesMs[name] = [8 + 8 * hours];
    });
  assert.match(slowing('shop'), /^shop p50 ms grows: .*$/);
  assert.match(slowing(...VOLUME_PLANS.map(({ name }) => name)), /^rare writers p50 ms grows/m);
  assert.equal(slowing('shop', 'control'), '');
  const calming = failuresOf(
    ({ hours, latenciesMs }) => (latenciesMs['control'] = [9 - 4 * hours]),
  );
  assert.match(calming, /^shop p50 ms grows/);
});

test('judgeAgeing() fails if only the slow writes get slower', () => {
  const failures = failuresOf(({ hours, latenciesMs }) => {
    latenciesMs['mail'] = [8, 8, 8, 50 * hours ** 2];
  });
  assert.match(failures, /^mail p95 ms grows: .*$/);
});

test('judgeAgeing() fails if samples or writes are missing', () => {
  const failures = failuresOf(({ hours, machines, latenciesMs }) => {
    if (hours >= 1.75) delete machines['n2'];
    if (hours >= 1.5) delete latenciesMs['queue'];
  });
  assert.match(failures, /^n2 has only 60 samples in quarter 4\nqueue p50 ms cannot be compared/);
});

test('judgeAgeing() fails after a loss or an error, and before the end', () => {
  for (const kind of ['loss', 'error'] as const)
    assert.equal(
      failuresOf(() => {}, [BEGIN, { kind, text: 'shop' }, END]),
      `${kind} 1 of 1: shop`,
    );
  assert.equal(
    failuresOf(() => {}, [BEGIN]),
    'it has not ended',
  );
});
