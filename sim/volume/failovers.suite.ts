import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { VolumeLimits } from '../../src/volume/core/protocol.ts';
import type { WaitRule } from '../../src/volume/core/wait-rule.ts';
import { type Draw, Randomness, STREAM } from '../common/random.ts';
import { EMPTY_FOLDER } from './folder.ts';
import { Crash, MemoryStore } from './memory-store.suite.ts';
import { VolumeModel } from './model.ts';
import { COMMIT_LIMITS, drawHabits, Programs } from './programs.ts';
import type { SqliteHabits } from './sqlite-program.ts';

/** A volume on a store in memory. */
export interface MemoryVolume {
  readonly draw: Draw;
  readonly store: MemoryStore;
  /** Begins the next tenure, and compares the volume with its model. */
  readonly failOver: (limits?: Partial<VolumeLimits>) => Promise<Programs>;
}

/** Returns an empty volume. The seed chooses the programs' habits, unless they are given. */
export function volumeOf(
  seed: number,
  given: SqliteHabits | null = null,
  rule: WaitRule = 'strict',
): MemoryVolume {
  const draw = new Randomness(seed).stream(STREAM.client, 0);
  const parts = {
    draw,
    store: new MemoryStore(),
    model: new VolumeModel(EMPTY_FOLDER),
    habits: given ?? drawHabits(draw),
    waits: { rule, mode: () => rule },
    nowNs: () => 10n ** 18n,
  };
  let tenure = 0;
  const failOver = (limits: Partial<VolumeLimits> = {}) => {
    const start = parts.store.start((queued) => draw.between(0, queued));
    return Programs.start({
      ...parts,
      tenure: ++tenure,
      start: { ...start, limits: { ...start.limits, ...limits } },
    });
  };
  return { ...parts, failOver };
}

/** Adds a test in which random programs run on a store that fails at any message. */
export function testFailovers(seed: number, rule: WaitRule = 'strict'): void {
  test(`a volume (${rule}) keeps its promise through 25 failovers, with seed ${seed}`, async () => {
    const { store, draw, failOver } = volumeOf(seed, null, rule);
    for (let tenure = 0; tenure < 25; tenure++) {
      const programs = await failOver(draw.pick(COMMIT_LIMITS));
      store.lifetime = draw.below(draw.pick([10, 60, 200]));
      await assert.rejects(async () => {
        for (;;) await programs.step();
      }, Crash);
      programs.dispose();
    }
    assert.ok(!store.notices.includes('repaired'));
  });
}
