/**
 * Runs the SQL benchmark files of ReSqlite, another replicated SQLite, on a three-node quorlite
 * cluster and on plain SQLite. Plain SQLite syncs to disk after each statement. It also runs them
 * as ReSqlite did: one statement at a time through `quorlite resqlite`, on one node and on three.
 */

import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { setImmediate as turn } from 'node:timers/promises';

import { formatTable } from '../src/cli/bench/table.ts';
import { splitScript } from '../src/sqlite/text/splitter.ts';
import { medianOf, ratioText } from './statistics.ts';
import { type BatchTarget, openGrpc, openPlain } from './systems/batches.ts';
import type { Cluster } from './systems/cluster.ts';
import { startQuorlite } from './systems/quorlite.ts';
import { timeBatch } from './systems/resqlite.ts';

/** The results for one file. Each sample holds the run times of one round, in seconds. */
export interface FileSamples {
  readonly name: string;
  readonly statements: number;
  /** The number of statements that fail on both quorlite and plain SQLite. */
  readonly errors: number;
  readonly samples: readonly Readonly<Record<'plain' | 'ours' | 'batch1' | 'batch3', number>>[];
}

/** A benchmark file and the statements that prepare the database for it. */
export interface BenchmarkFile extends Pick<FileSamples, 'name'> {
  readonly before: readonly string[];
  readonly statements: readonly string[];
}

interface Run {
  readonly directory: string;
  readonly rounds: number;
  readonly signal: AbortSignal;
  readonly progress: (text: string) => void;
}

const BATCH_STATEMENTS = 500;

/** Reads ReSqlite's four benchmark files. @throws {Error} if one is not in `directory` */
export function readBenchmarkFiles(directory: string): BenchmarkFile[] {
  const read = (...stems: readonly string[]): string[] => {
    const names = stems.flatMap((stem) => [`${stem}.txt`, `${stem}.sql`]);
    const file = names.map((name) => path.join(directory, name)).find((each) => existsSync(each));
    if (file === undefined)
      throw new Error(`Cannot use --resqlite ${directory}: it has none of ${names.join(', ')}`);
    return splitScript(readFileSync(file, 'utf8')).map(({ text }) => text);
  };
  const writes = read('wOnly', 'chinook');
  return [
    { name: 'write only', before: [], statements: writes },
    { name: 'write heavy', before: [], statements: read('wHeavy') },
    { name: 'read heavy', before: [], statements: read('rHeavy') },
    { name: 'read only', before: writes, statements: read('rOnly') },
  ];
}

/**
 * Times each benchmark file on quorlite and on plain SQLite.
 * @throws {Error} if a statement returns different results on the two systems
 */
export async function measureFiles(
  files: readonly BenchmarkFile[],
  run: Run,
): Promise<FileSamples[]> {
  await using cluster = await startQuorlite({
    name: 'quorlite',
    nodes: 3,
    directory: path.join(run.directory, 'files'),
    syncDelayMs: 0,
    tls: null,
    args: ['--grpc', '127.0.0.1:0'],
  });
  const measured: FileSamples[] = [];
  for (const file of files) measured.push(await measureFile(file, cluster, run));
  return measured;
}

/** Formats the median times as a table. */
export function formatFiles(files: readonly FileSamples[]): string {
  const rows = files.map((file) => [
    file.name,
    String(file.statements),
    String(file.errors),
    medianOf(file.samples, ({ plain }) => plain)?.toFixed(2) ?? '',
    medianOf(file.samples, ({ ours }) => ours)?.toFixed(2) ?? '',
    ratioText(file.samples.map(({ plain, ours }) => plain / ours)),
    medianOf(file.samples, ({ batch1 }) => batch1)?.toFixed(2) ?? '',
    medianOf(file.samples, ({ batch3 }) => batch3)?.toFixed(2) ?? '',
  ]);
  return formatTable(
    [
      "ReSqlite's file",
      'statements',
      'errors',
      'SQLite s',
      '3 nodes s',
      'ratio',
      '-batch, 1 node s',
      '-batch, 3 nodes s',
    ],
    rows,
  );
}

async function measureFile(file: BenchmarkFile, cluster: Cluster, run: Run): Promise<FileSamples> {
  const { name, statements } = file;
  const samples = [];
  let errors = 0;
  for (let round = 1; round <= run.rounds; round++) {
    run.progress(`round ${round} of ${run.rounds}: ${name}`);
    const database = `${name.replace(' ', '-')}-${round}`;
    using sqlite = openPlain(path.join(run.directory, `${database}.db`));
    await send(sqlite, file.before, run);
    const plain = await send(sqlite, statements, run);
    using grpc = await openGrpc(cluster, database, run.signal);
    await send(grpc, file.before, run);
    const ours = await send(grpc, statements, run);
    const at = plain.results.findIndex((result, place) => result !== ours.results[place]);
    if (at >= 0)
      throw new Error(
        `${statements[at]} returned ${ours.results[at]} on quorlite, but ` +
          `${plain.results[at]} on SQLite`,
      );
    errors = plain.results.filter((result) => result === 'an error').length;
    const batchOn = (nodes: number): Promise<number> =>
      timeBatch(file, {
        ...run,
        nodes,
        directory: path.join(run.directory, `${database}-${nodes}`),
      });
    const [batch1, batch3] = [await batchOn(1), await batchOn(3)];
    samples.push({ plain: plain.seconds, ours: ours.seconds, batch1, batch3 });
  }
  return { name, statements: statements.length, errors, samples };
}

async function send(
  target: BatchTarget,
  statements: readonly string[],
  { signal }: Run,
): Promise<{ seconds: number; results: string[] }> {
  const results: string[] = [];
  const startedMs = performance.now();
  for (let at = 0; at < statements.length; at += BATCH_STATEMENTS) {
    // Plain SQLite is synchronous, so yield to the event loop to handle Ctrl-C.
    await turn(undefined, { signal });
    results.push(...(await target.run(statements.slice(at, at + BATCH_STATEMENTS))));
  }
  return { seconds: (performance.now() - startedMs) / 1000, results };
}
