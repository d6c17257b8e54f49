/**
 * Files with one base name, which the application creates, renames and deletes. No two paths may
 * have one database, and a file's table must be where the acknowledged steps have left it.
 */

import { must } from '../../src/base/pure/assert.ts';
import { messageOf, QuorliteError } from '../../src/base/pure/errors.ts';
import type { Tenure } from '../../src/cluster/control/tenure.ts';
import type { Machine, Running } from './machine.ts';

/** How far a file has got. A step that ends in -ing has an unknown outcome. */
type Step = 'creating' | 'renaming' | 'renamed' | 'deleting' | 'deleted';

/** Whether the first and the second path of a file may have its table after a step. */
const ALLOWED: Readonly<Record<Step, readonly string[]>> = {
  creating: ['false,false', 'true,false'],
  renaming: ['true,false', 'true,true', 'false,true'],
  renamed: ['false,true'],
  deleting: ['false,true', 'false,false'],
  deleted: ['false,false'],
};

/** Each file costs two databases, which the other checks must visit. */
const FILES_MAX = 3;

/** The workload and its model. */
export class ApplicationPaths {
  readonly #steps: Step[] = [];

  /** Takes a new file through its steps, on a machine whose instance has `tenure`. */
  async work(machine: Machine, { node, db }: Running, tenure: Tenure): Promise<void> {
    if (this.#steps.length === FILES_MAX) return;
    const number = this.#steps.push('creating') - 1;
    const [from, to] = pathsOf(number);
    const { files } = await node.application.share();
    const { entries } = machine.applicationFiles;
    const opened = await files.open(from, 'create');
    if (opened.kind !== 'database') throw new Error(`${from} has no database`);
    await db.database(opened.name).execute(`CREATE TABLE t${number} (a)`);
    this.#steps[number] = 'renaming';
    entries.set(
      to,
      must(entries.get(from), () => `${from} has no placeholder`),
    );
    entries.delete(from);
    await files.changed({ from, to, removesSource: true }, tenure);
    this.#steps[number] = 'renamed';
    if (number % 2 === 1) return;
    this.#steps[number] = 'deleting';
    entries.delete(to);
    await files.changed({ from: to, to: null, removesSource: true }, tenure);
    this.#steps[number] = 'deleted';
  }

  /** Returns what a new instance would find wrong on a machine, or null. */
  async judge(machines: readonly Machine[], running: Running): Promise<string | null> {
    const { files } = await running.node.application.share();
    // An interrupted rename may have left a file on its machine, which an operator removes.
    for (const [number, step] of this.#steps.entries())
      for (const machine of step === 'renaming' ? machines : [])
        machine.applicationFiles.entries.delete(pathsOf(number)[1]);
    await files.prepare();
    for (const [number, step] of this.#steps.entries()) {
      const tables: string[] = [];
      for (const path of pathsOf(number)) tables.push(await tablesAt(path, running));
      const isOwn = tables.every((found) => found === '' || found === `t${number}`);
      if (!isOwn || !ALLOWED[step].includes(tables.map(Boolean).join()))
        return `file ${number} is ${step}, and its paths have ${JSON.stringify(tables)}`;
    }
    return null;
  }
}

function pathsOf(number: number): readonly [string, string] {
  return [`first${number}/store.db`, `second${number}/store.db`];
}

async function tablesAt(path: string, { node, db }: Running): Promise<string> {
  const { files } = await node.application.share();
  try {
    const opened = await files.open(path, 'write');
    if (opened.kind !== 'database') return opened.kind;
    const sql = 'SELECT name FROM sqlite_schema';
    const rows = await db.database(opened.name).query<{ name: string }>(sql);
    return rows.map(({ name }) => name).join();
  } catch (error) {
    return error instanceof QuorliteError && error.code === 'unknown-database'
      ? ''
      : messageOf(error);
  }
}
