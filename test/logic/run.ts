/**
 * Runs sqllogictest files on three nodes, writing through one and reading from another.
 *
 *     node test/logic/run.ts FOLDER [--files 200]
 *
 * FOLDER is searched recursively. The files are not part of this repository. Exits with 1 if a
 * result is wrong.
 */
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join, relative } from 'node:path';
import { parseArgs } from 'node:util';

import type { Database } from '../../src/database/requests/database.ts';
import { TestCluster } from '../cluster/nodes.ts';
import { execute, read, type Result } from '../cluster/sql.ts';
import { type LogicQuery, parseRecords } from './records.ts';
import { answerOf } from './values.ts';

/** The maximum number of queries in one request. */
const BATCH = 200;

const { positionals, values } = parseArgs({
  allowPositionals: true,
  options: { files: { type: 'string' } },
});
const [folder] = positionals;
if (folder === undefined) throw new Error('Specify a directory of sqllogictest files');

const counts = { files: 0, statements: 0, queries: 0, wrong: 0 };
const began = performance.now();
await using cluster = await TestCluster.start(3, { writeTimeoutMs: 120_000 });
const leader = await cluster.leader();
const writer = cluster.node(leader).database;
const reader = cluster.node((leader + 1) % 3).database;
for (const path of chooseFiles(folder, Number(values.files ?? Infinity))) {
  await runFile(path);
  counts.files++;
}
const seconds = ((performance.now() - began) / 1000).toFixed(0);
console.log(
  `${counts.files} files, ${counts.statements} statements, ${counts.queries} queries, ` +
    `${counts.wrong} wrong, ${seconds} s`,
);
process.exitCode = counts.wrong === 0 ? 0 : 1;

/** Selects up to `count` test files, evenly spaced among all files under `root`. */
function chooseFiles(root: string, count: number): string[] {
  const files: string[] = [];
  const visit = (path: string): void => {
    if (statSync(path).isDirectory())
      for (const name of readdirSync(path).sort()) visit(join(path, name));
    else if (path.endsWith('.test')) files.push(path);
  };
  visit(root);
  const step = Math.max(1, files.length / count);
  return Array.from(
    { length: Math.min(count, files.length) },
    (_, at) => files[Math.floor(at * step)] ?? '',
  );
}

async function runFile(path: string): Promise<void> {
  await clear(writer);
  const name = relative(folder ?? '', path);
  let queries: LogicQuery[] = [];
  const flush = async (): Promise<void> => {
    const asked = queries;
    queries = [];
    if (asked.length === 0) return;
    const results = await read(
      reader,
      asked.map(({ sql }) => sql),
    );
    asked.forEach((query, at) => {
      checkResult(name, query, results[at] ?? {});
    });
    counts.queries += asked.length;
  };
  for (const record of parseRecords(readFileSync(path, 'utf8'))) {
    if (record.kind === 'query') {
      queries.push(record);
      if (queries.length === BATCH) await flush();
      continue;
    }
    await flush();
    const { results } = await execute(writer, [record.sql], { timeoutMs: 120_000 });
    const error = results[0]?.error;
    if ((error === undefined) !== record.ok) {
      report(name, record.line, `${record.sql}\n  ${error ?? 'an error was expected'}`);
    }
    counts.statements++;
  }
  await flush();
}

function checkResult(name: string, query: LogicQuery, result: Result): void {
  const said = result.error === undefined ? answerOf(query, result.values ?? []) : [result.error];
  if (said.join('\n') === query.expected.join('\n')) return;
  const show = (lines: readonly string[]): string => lines.slice(0, 5).join(' | ');
  report(name, query.line, `${query.sql}\n  got  ${show(said)}\n  want ${show(query.expected)}`);
}

function report(name: string, line: number, text: string): void {
  counts.wrong++;
  if (counts.wrong <= 50) console.log(`${name}:${line}: ${text}`);
}

/** Drops all objects, because each file expects an empty database. */
async function clear(database: Database): Promise<void> {
  const [found] = await read(database, [
    "SELECT type, name FROM sqlite_schema WHERE name NOT LIKE 'sqlite_%' ORDER BY type = 'table'",
  ]);
  const drops = (found?.values ?? []).map(
    ([type, name]) => `DROP ${String(type)} IF EXISTS "${String(name)}"`,
  );
  if (drops.length > 0) await execute(database, drops);
}
