/** Scripts about what a node reports when it is starved, has a wrong clock, or stops. */

import { ProblemList, problemsOf } from '../../../src/base/pure/problems/list.ts';
import { PROBLEMS } from '../../../src/base/pure/problems/table.ts';
import { CatalogTable } from '../../../src/cluster/catalog/table.ts';
import { intercept } from '../intercept.ts';
import type { Machine } from '../machine.ts';
import type { ScriptSteps } from './steps.ts';

const SHIFT_MS = 7_200_000;

const LONG_QUERY = `WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 5000)
  SELECT count(*) FROM n`;

/** A node that seldom runs says so once, until it recovers. One long pause is no starvation. */
export async function starve(steps: ScriptSteps): Promise<void> {
  const { first, world } = steps;
  const other = steps.otherThan(first);
  const expect = (machine: Machine, wanted: { isStarved: boolean; warnings: number }): void => {
    const isStarved = steps.partsOf(machine).node.report(() => null).starved;
    const warnings = machine.lines.filter((line) => line.startsWith(PROBLEMS.starved.title)).length;
    if (isStarved === wanted.isStarved && warnings === wanted.warnings) return;
    world.violate('running', `${machine.id} is starved: ${isStarved}, after ${warnings} warnings`);
  };
  await steps.inject('pause', other, 8000);
  for (let round = 0; round < 15; round++) {
    await steps.inject('pause', first, 1500);
    await steps.pause(50);
  }
  expect(first, { isStarved: true, warnings: 1 });
  expect(other, { isStarved: false, warnings: 0 });
  await steps.pause(35_000);
  expect(first, { isStarved: false, warnings: 1 });
}

/** Only the node with a wrong clock lists that, until it is right. All list a common jump. */
export async function shiftClocks(steps: ScriptSteps): Promise<void> {
  const { first, cluster, world } = steps;
  const expect = async (kind: string, wanted: readonly Machine[]): Promise<void> => {
    await steps.pause(20_000);
    for (const machine of cluster.members) {
      const problems = problemsOf(steps.partsOf(machine).logger).current();
      const isListed = problems.some((one) => one.kind === kind);
      if (isListed !== wanted.includes(machine))
        world.violate('running', `${machine.id} lists ${kind}: ${isListed}`);
    }
  };
  await expect('clock-wrong', []);
  const repair = world.clocks.shift([first], SHIFT_MS, true);
  await expect('clock-wrong', [first]);
  repair();
  await expect('clock-wrong', []);
  const repairAll = world.clocks.shift(cluster.members, -SHIFT_MS, false);
  await expect('clock-jumped', cluster.members);
  repairAll();
}

/** A node stops while a worker reads its catalog. That is no cause for a warning. */
export async function stopQuietly(steps: ScriptSteps): Promise<void> {
  const { cluster, world } = steps;
  const machine = steps.draw.pick(cluster.members);
  const { agent } = steps.partsOf(machine);
  const { sqlMs } = world;
  const before = machine.lines.length;
  using _slowReads = intercept(CatalogTable.prototype, 'read', (read) => {
    return async function (this: CatalogTable): ReturnType<CatalogTable['read']> {
      await this.select(LONG_QUERY);
      return await read.call(this);
    };
  });
  // The log would show the problem only if it lasted.
  const problems = problemsOf(steps.partsOf(machine).logger);
  using _raised = intercept(ProblemList.prototype, 'raise', (raise) => {
    return function (this: ProblemList, ...given): void {
      const isWrong = this === problems && given[0].kind === 'catalog-unread';
      world.violate('running', isWrong ? `${machine.id} blames its catalog for its stop` : null);
      raise.apply(this, given);
    };
  });
  world.sqlMs = 5000;
  void machine.ask(() => agent.catchUp(1000));
  await steps.pause(100);
  await machine.stop();
  world.sqlMs = sqlMs;
  world.violate('running', machine.lines[before] ?? null);
  machine.start();
}
