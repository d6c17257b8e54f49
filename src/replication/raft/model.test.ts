// Tier: long

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { World } from './testing/world.suite.ts';
import type { Scenario } from './testing/world.suite.ts';

const STEPS = 1600;

const SCENARIOS: Record<string, Scenario> = {
  'three voters': { voters: 3, spares: 0, raw: true, lossy: false, leases: false },
  'five voters': { voters: 5, spares: 0, raw: false, lossy: false, leases: false },
  'changing members': { voters: 3, spares: 2, raw: false, lossy: false, leases: false },
  'changing members, late messages': {
    voters: 2,
    spares: 3,
    raw: true,
    lossy: false,
    leases: false,
  },
  'disks that lose entries': { voters: 3, spares: 1, raw: false, lossy: true, leases: false },
  leases: { voters: 3, spares: 1, raw: true, lossy: false, leases: true },
};

for (const [name, scenario] of Object.entries(SCENARIOS)) {
  test(`the Raft guarantees hold under random schedules: ${name}`, () => {
    const seeds = Number(process.env['RAFT_SEEDS'] ?? 350);
    const first = Number(process.env['RAFT_FIRST_SEED'] ?? 1);
    const total = { elections: 0, commits: 0, reads: 0 };
    for (let seed = first; seed < first + seeds; seed++) {
      const { counts } = run(seed, scenario);
      total.elections += counts.elections;
      total.commits += counts.commits;
      total.reads += counts.reads;
    }
    // Check that the runs actually exercised elections and commits.
    assert.ok(total.elections > seeds, `${total.elections} elections`);
    assert.ok(total.commits > seeds, `${total.commits} commits`);
    assert.ok(total.reads > seeds, `${total.reads} reads`);
  });
}

function run(seed: number, scenario: Scenario): World['oracle'] {
  const world = new World(seed, scenario);
  try {
    for (let step = 0; step < STEPS; step++) world.act();
    world.settle(600);
    // Permanent data loss may stop progress, so only safety is checked with lossy disks.
    if (!scenario.lossy) checkSettled(world);
  } catch (cause) {
    throw new Error(`Seed ${seed} fails: ${String(cause)}`, { cause });
  }
  return world.oracle;
}

/** Checks liveness: once all faults end, there is one leader and its followers have caught up. */
function checkSettled(world: World): void {
  const states = world.members.map((member) => member.raft.status());
  const leaders = states.filter(({ role }) => role === 'leader');
  assert.equal(leaders.length, 1, `${leaders.length} leaders`);
  assert.equal(world.oracle.unanswered, 0, 'some reads were never answered');
  for (const leader of leaders) {
    for (const { id } of leader.config.members) {
      const state = states.find((status) => status.id === id);
      assert.equal(state?.applied, leader.last, `${id} has not caught up with ${leader.id}`);
    }
  }
}
