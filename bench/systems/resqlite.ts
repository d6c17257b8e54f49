import { execFile } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';

import { findFreePorts } from '../../src/base/net/free-ports.ts';
import { programFile } from '../../src/base/system/package-files.ts';
import { ResqliteClient } from '../../src/programs/resqlite/client.ts';
import { problemOf, Program } from './program.ts';

const MAIN = fileURLToPath(programFile('cli/main'));

/** Where and on how many nodes `timeBatch` runs. */
export interface BatchRun {
  readonly nodes: number;
  readonly directory: string;
  readonly signal: AbortSignal;
}

/**
 * Starts a new cluster of `quorlite resqlite`, and returns how many seconds its client needs for
 * `statements` with `-batch`, which is ReSqlite's own method. `before` is not timed.
 */
export async function timeBatch(
  { before, statements }: Readonly<Record<'before' | 'statements', readonly string[]>>,
  { nodes, directory, signal }: BatchRun,
): Promise<number> {
  const addresses = (await findFreePorts(nodes)).map((port) => `127.0.0.1:${port}`);
  const programs = addresses.map((address, at) => {
    const all = [...new Set([address, ...addresses])].join();
    const flags = [`-nodes=${all}`, `-data=${path.join(directory, String(at))}`];
    return new Program(process.execPath, [MAIN, 'resqlite', ...flags]);
  });
  const client = new ResqliteClient(addresses);
  const run = async (list: readonly string[]): Promise<number> => {
    const file = path.join(directory, 'batch.sql');
    writeFileSync(file, list.map((sql) => `${sql.replace(/;$/, '')};\n`).join(''));
    const startedMs = performance.now();
    const args = [MAIN, 'resqlite', `-server=${addresses.join()}`, `-batch=${file}`];
    await promisify(execFile)(process.execPath, args, { signal });
    return (performance.now() - startedMs) / 1000;
  };
  mkdirSync(directory, { recursive: true });
  try {
    for (const program of programs) program.start();
    while ((await client.send({ query: 'SELECT 1' }).catch(() => null)) === null) {
      const problem = problemOf('quorlite resqlite', programs);
      if (problem !== null) throw new Error(problem);
      await pause(100, undefined, { signal });
    }
    if (before.length > 0) await run(['BEGIN', ...before, 'COMMIT']);
    return await run(statements);
  } finally {
    client.close();
    await Promise.all(programs.map((program) => program.end('SIGKILL')));
  }
}
