/**
 * A restore that keeps no database replaces the folder without beginning a term. Here the creation
 * of a file's database reaches the catalog just after that decision, and before the next term.
 */

import { must } from '../../../src/base/pure/assert.ts';
import type { Cluster } from '../cluster.ts';
import { beforeChange } from '../intercept.ts';
import { runJob } from './job.ts';
import { commitRow, runProgram, startIdle } from './scripted-application.ts';

/** The script of the story. The last check finds a database that has no file. */
export async function tellLateCreation(cluster: Cluster): Promise<void> {
  const { world } = cluster;
  const application = await startIdle(cluster);
  const operator = must(application.operator, () => 'The plan has no restores');
  const copy = await application.idleCopy();
  await world.sleep(100);
  const timeMs = world.clock.calendar() - 50;
  await runProgram(copy, commitRow);

  const creating = Promise.withResolvers<void>();
  const nextTerm = Promise.withResolvers<void>();
  using _creation = beforeChange(
    ([sql, name]) => sql.startsWith('INSERT INTO databases') && name === 'job',
    () => {
      creating.resolve();
      return nextTerm.promise;
    },
  );
  void runProgram(copy, runJob);
  await creating.promise;

  using _term = beforeChange(
    ([sql]) => sql.startsWith('UPDATE term_counter'),
    () => {
      nextTerm.resolve();
      return world.sleep(1000);
    },
  );
  await operator.restore(timeMs);
  await application.check();
}
