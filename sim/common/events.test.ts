import assert from 'node:assert/strict';
import { test } from 'node:test';

import { MachineClock, SimulatedClock } from './clock.ts';
import { Events } from './events.ts';
import { banNondeterminism } from './globals.ts';
import { Lifetime } from './lifetime.ts';

test('step() runs events by time, then in the order they were scheduled', () => {
  const events = new Events();
  const seen: string[] = [];
  events.at(5, null, () => seen.push('c'));
  events.at(1, null, () => seen.push('a'));
  events.at(1, null, () => seen.push('b'));
  while (events.step());
  assert.deepEqual(seen, ['a', 'b', 'c']);
  assert.equal(events.now, 5);
});

test('step() skips dead processes and delays stalled ones, running timers first', () => {
  const events = new Events();
  const seen: string[] = [];
  const dead = new Lifetime(events, 0, 0);
  const stalled = new Lifetime(events, 1, 1);
  events.at(1, dead, () => seen.push('dead'));
  events.at(2, stalled, () => seen.push('message'));
  events.at(3, stalled, () => seen.push('timer'), 'timer');
  dead.end();
  stalled.stall(10);
  while (events.step());
  assert.deepEqual(seen, ['timer', 'message']);
  assert.ok(events.now >= 10);
});

test('a blocking call advances the clock of its process, but not global time', () => {
  const events = new Events();
  const lifetime = new Lifetime(events, 0, 0);
  const clock = new SimulatedClock({ events, lifetime, machine: new MachineClock(100) });
  lifetime.block(7);
  assert.equal(clock.now(), 107);
  assert.equal(events.now, 0);
});

test('a clock at double speed fires timers in half the time', () => {
  const events = new Events();
  const lifetime = new Lifetime(events, 0, 0);
  const machine = new MachineClock(0);
  machine.setRate(0, 2);
  const clock = new SimulatedClock({ events, lifetime, machine });
  clock.after(100, () => {});
  events.step();
  assert.equal(events.now, 50);
  assert.equal(clock.now(), 100);
});

test('banNondeterminism() makes nondeterministic functions throw until lifted', () => {
  const ban = banNondeterminism();
  assert.throws(() => Date.now(), /not determined by the seed/);
  assert.throws(() => Math.random(), /not determined by the seed/);
  assert.throws(() => setTimeout(() => {}, 1), /not determined by the seed/);
  ban.lift();
  assert.ok(Date.now() > 0);
});
