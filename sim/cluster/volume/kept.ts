/**
 * A restore keeps the databases that have not changed. Here the application changes or deletes such
 * a file at the worst moments. The model of `past-model.ts` judges what each next tenure finds.
 */

import { must } from '../../../src/base/pure/assert.ts';
import { decide, seal } from '../../../src/cluster/catalog/transitions.ts';
import type { Cluster } from '../cluster.ts';
import { beforeChange } from '../intercept.ts';
import type { VolumeApplication } from './application.ts';
import type { VolumeInstance } from './instance.ts';
import { runJob } from './job.ts';
import { commitRow, runProgram, startIdle } from './scripted-application.ts';

const SEAL = seal('')[0]?.[0];
const DECISION = decide('', 0)[0]?.[0];

/** The script of the story. */
export async function tellKept(cluster: Cluster): Promise<void> {
  const { world } = cluster;
  const application = await startIdle(cluster);
  const operator = must(application.operator, () => 'The plan has no restores');
  const restore = async (disturb: (copy: VolumeInstance) => Disposable | null): Promise<void> => {
    const copy = must(await application.idleCopy(), () => 'No copy runs');
    await world.sleep(100);
    const timeMs = world.clock.calendar() - 50;
    await runProgram(copy, runJob);
    using _disturbance = disturb(copy);
    await operator.restore(timeMs);
  };

  const group = await groupOfQuiet(application);
  await restore(() => null);
  if ((await groupOfQuiet(application)) !== group)
    world.violate('volume', 'a restore has loaded a database that had not changed');
  await runProgram(await application.idleCopy(), commitRow);
  await operator.restore(null);

  for (const step of [SEAL, DECISION])
    await restore((copy) =>
      beforeChange(
        ([sql]) => sql === step,
        () => runProgram(copy, commitRow),
      ),
    );

  // Unless it leads the catalog, the active node hears nothing of the restore.
  await restore((copy) => {
    const { id } = copy.parts.machine;
    world.deaf.add(id);
    world.clock.after(20_000, () => world.deaf.delete(id));
    return beforeChange(
      ([sql]) => sql === DECISION,
      () => runProgram(copy, commitRow),
    );
  });
  await world.sleep(20_000);

  await restore((copy) => {
    void runProgram(copy, (recording) => recording.add({ kind: 'remove', path: 'a.db' }));
    return beforeChange(
      ([, , kind]) => kind === 'drop',
      () => world.sleep(8000),
    );
  });
  await world.sleep(10_000);
  await application.check();
}

async function groupOfQuiet(application: VolumeApplication): Promise<unknown> {
  const { machine } = must(await application.idleCopy(), () => 'No copy runs').parts;
  const outcome = await machine.ask(async ({ node }) => (await node.databases.find('a')).status());
  if (outcome.kind !== 'done') throw new Error('The database a is missing');
  return outcome.value.group;
}
