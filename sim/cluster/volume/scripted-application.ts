import { must } from '../../../src/base/pure/assert.ts';
import type { Recording } from '../../volume/recording.ts';
import { insertOf } from '../../volume/sqlite-program.ts';
import type { Cluster } from '../cluster.ts';
import { setUp } from '../work.ts';
import { VolumeApplication } from './application.ts';
import type { VolumeInstance } from './instance.ts';

/** Starts an application that does only what a script asks for. No fault comes by chance. */
export async function startIdle(cluster: Cluster): Promise<VolumeApplication> {
  await setUp(cluster);
  cluster.world.isWorking = false;
  const application = new VolumeApplication(cluster, { journalModes: [], handlesFiles: false });
  await application.run();
  return application;
}

/** Runs a program in a copy. Returns whether its calls have returned before the copy's end. */
export async function runProgram(
  copy: VolumeInstance | null,
  program: (recording: Recording) => void,
): Promise<boolean> {
  const { idle, parts } = must(copy, () => 'No copy runs');
  const programs = must(idle, () => 'The copy is busy');
  const promised = (recording: Recording): void => {
    program(recording);
    recording.promise();
  };
  return (await parts.machine.ask(() => programs.perform(promised))).kind === 'done';
}

/** A program that adds a row to a SQLite file. */
export function commitRow(recording: Recording, path = 'a.db'): void {
  recording.withSqlite((open) => {
    const connection = open(path);
    connection.exec(insertOf({ rows: 1, bytes: 10 }));
    connection.close();
  });
}
