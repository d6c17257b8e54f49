/**
 * A restore that keeps no database is decided while the application's tenure goes on. Here the
 * application makes a database at the worst moments. The last check finds one that has no file.
 */

import { must } from '../../../src/base/pure/assert.ts';
import { QuorliteError } from '../../../src/base/pure/errors.ts';
import { CatalogTable } from '../../../src/cluster/catalog/table.ts';
import { decide, finish } from '../../../src/cluster/catalog/transitions.ts';
import { inodeAt } from '../../volume/folder.ts';
import type { Recording } from '../../volume/recording.ts';
import type { Cluster } from '../cluster.ts';
import { beforeChange, intercept } from '../intercept.ts';
import type { Running } from '../machine.ts';
import type { World } from '../world.ts';
import type { VolumeInstance } from './instance.ts';
import { runJob } from './job.ts';
import { commitRow, runProgram, startIdle } from './scripted-application.ts';

const DECISION = decide('', 0)[0]?.[0];
const FINISH = finish('', [])[0]?.[0];

/** Prepares a restore's meeting with the application. The stack gets the interceptions. */
type Meeting = (world: World, copy: VolumeInstance, stack: DisposableStack) => Promise<void>;

/**
 * The creation of a database reaches the catalog after the decision, and before the next tenure.
 */
export function tellLateCreation(cluster: Cluster): Promise<void> {
  return restoreAt(cluster, async (world, copy, stack) => {
    const creating = Promise.withResolvers<void>();
    const nextTenure = Promise.withResolvers<void>();
    const holdCreation = (): Promise<void> => {
      creating.resolve();
      return nextTenure.promise;
    };
    const holdTenure = (): Promise<void> => {
      nextTenure.resolve();
      return world.sleep(1000);
    };
    stack.use(beforeChange(([, name]) => name === 'job', holdCreation));
    void runProgram(copy, runJob);
    await creating.promise;
    stack.use(beforeChange(([sql]) => sql.startsWith('UPDATE term_counter'), holdTenure));
  });
}

/** A database is brought back just before the decision, and has no name yet. */
export function tellLateRevival(cluster: Cluster): Promise<void> {
  return restoreAt(cluster, async (world, copy, stack) => {
    const finishing = Promise.withResolvers<void>();
    const holdFinish = (): Promise<void> => {
      finishing.resolve();
      return world.sleep(1000);
    };
    const revive = (): Promise<void> => {
      stack.use(beforeChange(([sql]) => sql === FINISH, holdFinish));
      void runProgram(copy, refillJob);
      return finishing.promise;
    };
    await runProgram(copy, runJob);
    await runProgram(copy, emptyJob);
    await world.sleep(1000);
    stack.use(beforeChange(([sql]) => sql === DECISION, revive));
  });
}

/** A restore overlooks a database, as in release 0.6. Its content survives, and blocks nothing. */
export async function tellOrphan(cluster: Cluster): Promise<void> {
  const { world } = cluster;
  const draw = world.drawFor('script');
  const application = await startIdle(cluster);
  const operator = must(application.operator, () => 'The plan has no restores');
  const timeAfter = async (program: (recording: Recording) => void): Promise<number> => {
    await runProgram(await application.idleCopy(), program);
    await world.sleep(100);
    return world.clock.calendar() - 50;
  };
  const withoutJobMs = await timeAfter(commitRow);
  const withJobMs = await timeAfter(runJob);
  {
    using _overlooking = overlookDatabases();
    await operator.restore(withoutJobMs);
  }
  const { machine } = must(await application.idleCopy(), () => 'No copy runs').parts;
  await world.sleep(draw.below(300));
  machine.crash('power');
  machine.start();
  const run = async ({ db, node }: Running): Promise<void> => {
    const names = (await db.databases.list()).map(({ name }) => name);
    const [copy, ...others] = names.filter((name) => name.startsWith('orphan-'));
    if (copy === undefined || others.length > 0 || names.includes('job'))
      throw new QuorliteError('not-ready', `the databases are ${names.join()}`);
    if (!node.problems.current().some(({ kind }) => kind === 'orphan-dropped'))
      throw new QuorliteError('not-ready', 'no problem names the copy');
    const rows = await db.database(copy).query('SELECT 1 FROM t');
    if (rows.length !== 1) world.violate('volume', `the copy has ${rows.length} rows`);
  };
  world.violate('volume', await cluster.insist(machine, { client: 'script', what: 'list', run }));
  await operator.restore(withJobMs);
  await application.check();
}

/** Makes the decision of a restore drop no database, and succeed all the same. */
function overlookDatabases(): Disposable {
  return intercept(CatalogTable.prototype, 'change', (change) => {
    return function (this: CatalogTable, changes, timeoutMs) {
      const [sql, token, , outcome] = must(changes.at(-1), () => 'No statement');
      if (!sql.includes('spared AS')) return change.call(this, changes, timeoutMs);
      const confirm = "UPDATE volume_restores SET phase = 'done', outcome = ? WHERE token = ?";
      const loads = changes.slice(0, -1).filter((one) => !one.includes('drop'));
      return change.call(this, [...loads, [confirm, String(outcome), String(token)]], timeoutMs);
    };
  });
}

async function restoreAt(cluster: Cluster, prepare: Meeting): Promise<void> {
  const { world } = cluster;
  const application = await startIdle(cluster);
  const operator = must(application.operator, () => 'The plan has no restores');
  const copy = must(await application.idleCopy(), () => 'No copy runs');
  await world.sleep(100);
  const timeMs = world.clock.calendar() - 50;
  await runProgram(copy, commitRow);
  using stack = new DisposableStack();
  await prepare(world, copy, stack);
  await operator.restore(timeMs);
  await application.check();
  // A mount sets an overlooked database aside, which hides it from the check above.
  const logged = cluster.machines.flatMap((machine) => [...machine.lines]);
  world.violate('volume', logged.find((line) => line.includes('volume has no file')) ?? null);
}

/** Truncates `job.db`, which drops its database. */
function emptyJob(recording: Recording): void {
  recording.add({ kind: 'resize', handle: recording.open('job.db'), size: 0 });
}

/** Copies `a.db` over `job.db` and commits there, which brings that database back. */
function refillJob(recording: Recording): void {
  const { content } = inodeAt(recording.folder, 'a.db');
  const handle = recording.open('job.db');
  recording.write(handle, 0, content.read(0, content.size));
  recording.add({ kind: 'close', handle });
  commitRow(recording, 'job.db');
}
