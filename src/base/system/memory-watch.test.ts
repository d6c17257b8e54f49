import assert from 'node:assert/strict';
import { test } from 'node:test';

import { MemoryWatch } from './memory-watch.ts';

/** A process with a budget of 1000, in which `garbage` goes away when it is collected. */
function setUp() {
  const state = { now: 0, live: 100, garbage: 0, free: 0, collections: 0 };
  const used = (): number => state.live + state.garbage + state.free;
  const collect = (): void => {
    state.garbage = 0;
    state.collections++;
  };
  const port = {
    budget: 1000,
    now: () => state.now,
    used,
    buffers: used,
    collect,
    trim: () => (state.free = 0),
  };
  const watch = new MemoryWatch(port);
  const after = (ms: number, change: Partial<typeof state> = {}): string => {
    Object.assign(state, change, { now: state.now + ms });
    return watch.check();
  };
  assert.equal(after(0), 'none');
  return { state, after };
}

test('MemoryWatch collects garbage before it reports pressure, and only when there is some', () => {
  const { state, after } = setUp();
  assert.equal(after(10, { garbage: 20 }), 'none');
  assert.equal(state.collections, 0);
  assert.equal(after(10, { garbage: 800 }), 'none');
  assert.equal(after(10, { live: 500 }), 'short');
  for (let times = 0; times < 100; times++) assert.equal(after(1000), 'short');
  assert.equal(state.collections, 2);
});

test('MemoryWatch reports exhausted memory until it is freed, but not for ever', () => {
  const { after } = setUp();
  assert.equal(after(10, { live: 800 }), 'exhausted');
  assert.equal(after(1000, { live: 100, garbage: 700 }), 'none');
  assert.equal(after(10, { free: 700 }), 'none');
  assert.equal(after(10, { live: 800 }), 'exhausted');
  assert.equal(after(30_000), 'exhausted');
  assert.equal(after(30_000), 'short');
});
