/**
 * The promise on losses: once a node has seen a loss, all nodes come to list it with one id, until
 * an operator dismisses it. Then none lists it, and no other loss ever gets that id.
 */

import type { Problem } from '../../../src/base/pure/problems/problem.ts';
import type { Machine } from '../machine.ts';
import type { ScriptSteps } from '../scripted/steps.ts';

const ROUNDS = 8;
const SETTLE_MS = 60_000;

/** Nodes see losses before and during faults, and an operator dismisses some in between. */
export async function loseAndDismiss(steps: ScriptSteps): Promise<void> {
  const { cluster, draw, world } = steps;
  const open = new Set<string>();
  const dismissedIds = new Set<number>();
  for (let round = 0; round < ROUNDS; round++) {
    const machine = draw.pick(cluster.members);
    const cut = draw.pick([true, false]) ? steps.inject('isolate', machine, 4000) : null;
    for (const subject of [`new ${round}`, 'recurring']) {
      if (await lose(machine, subject)) open.add(subject);
      await world.sleep(draw.pick([0, 1, 5, 50]));
    }
    await steps.inject(draw.pick(['kill', 'power', 'blackout', 'restart', 'pause']), machine, 500);
    await cut;
    await expectEverywhere(steps, open);
    // A repeat may still be on its way to the catalog.
    await steps.pause(20_000);
    const losses = lossesOf(machine);
    if (losses.some(({ id }) => id !== undefined && dismissedIds.has(id)))
      world.violate('reports', 'a loss has the id of a dismissed one');
    if (losses.length === 0) continue;
    const { id, subject } = draw.pick(losses);
    if (id === undefined) return world.violate('reports', `the loss ${subject} has no id`);
    await steps.insist(draw.pick(cluster.members), 'dismiss', ({ node }) =>
      node.databases.dismissLoss(id, 5000),
    );
    open.delete(subject);
    dismissedIds.add(id);
    world.count('problems: dismissals');
    await steps.inject('blackout', machine, 500);
    await expectEverywhere(steps, open);
  }
}

async function lose(machine: Machine, subject: string): Promise<boolean> {
  const outcome = await machine.ask(({ node }) => {
    node.problems.raise({ kind: 'recovery-loss', subject });
    return Promise.resolve();
  });
  return outcome.kind === 'done';
}

function lossesOf({ running }: Machine): Problem[] {
  return running?.node.problems.current().filter(({ kind }) => kind === 'recovery-loss') ?? [];
}

async function expectEverywhere(steps: ScriptSteps, open: ReadonlySet<string>): Promise<void> {
  const wanted = [...open].sort().join();
  const complaint = await steps.world.eventually(SETTLE_MS, () => {
    for (const machine of steps.cluster.members) {
      if (machine.running === null) return `${machine.id} does not run`;
      const texts = lossesOf(machine).map(({ id, subject }) => (id ? subject : 'one without id'));
      const found = texts.sort().join();
      if (found !== wanted) return `${machine.id} lists the losses [${found}], not [${wanted}]`;
    }
    return null;
  });
  steps.world.violate('reports', complaint);
}
