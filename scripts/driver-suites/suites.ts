// How each outside suite is started, and how its results are read.

import {
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';

/** What became of one test. */
export interface Outcome {
  readonly name: string;
  readonly state: 'passed' | 'failed' | 'skipped';
  readonly message: string;
}

/** One command. `read` gets what it has printed. */
export interface Run {
  readonly command: readonly string[];
  readonly cwd: string;
  readonly env: Readonly<Record<string, string>>;
  readonly read: (printed: string) => Outcome[];
}

/** Each returns the runs for a checkout. `scratch` is an empty folder. */
export const SUITES: Readonly<Record<string, (checkout: string, scratch: string) => Run[]>> = {
  'better-sqlite3': betterSqlite3,
  node,
  knex,
  drizzle,
};

/** Its tests import their parent folder, so a copy of them gets one that imports the package. */
function betterSqlite3(checkout: string, scratch: string): Run[] {
  const cwd = join(scratch, 'project');
  cpSync(join(checkout, 'test'), join(cwd, 'test'), { recursive: true });
  symlinkSync(join(checkout, 'node_modules'), join(cwd, 'node_modules'));
  writeFileSync(join(cwd, 'index.js'), "module.exports = require('better-sqlite3');");
  // Without these, whole groups of tests would not start.
  mkdirSync(join(cwd, 'build/Release'), { recursive: true });
  for (const addon of ['better_sqlite3', 'test_extension'])
    writeFileSync(join(cwd, `build/Release/${addon}.node`), '');
  return [{ ...mocha(cwd, scratch, []), env: {} }];
}

function node(checkout: string): Run[] {
  const files = readdirSync(join(checkout, 'test/parallel'));
  return files
    .filter((file) => file.startsWith('test-sqlite'))
    .map((file) => ({
      command: [process.execPath, '--test-reporter=tap', `test/parallel/${file}`],
      cwd: checkout,
      env: {},
      read: (printed) => outcomesInTap(file, printed),
    }));
}

/** The file that is left out needs the package `sqlite3`, and tests only that. */
function knex(checkout: string, scratch: string): Run[] {
  const config = ['--config', 'test/mocha-integration-config-test.js'];
  const flags = [...config, '--ignore', 'test/integration2/dialects/sqlite.spec.js'];
  return [{ ...mocha(checkout, scratch, flags), env: { DB: 'better-sqlite3' } }];
}

function drizzle(checkout: string, scratch: string): Run[] {
  const files = ['tests/sqlite/better-sqlite.test.ts', 'tests/relational/bettersqlite.test.ts'];
  return files.map((file, at) => {
    const path = join(scratch, `report-${at}.json`);
    const flags = ['run', file, '--reporter=json', `--outputFile=${path}`];
    return {
      command: [process.execPath, 'node_modules/vitest/vitest.mjs', ...flags],
      cwd: join(checkout, 'integration-tests'),
      env: { SQLITE_DB_PATH: join(scratch, `drizzle-${at}.db`) },
      read: () => (existsSync(path) ? outcomesOfVitest(path) : []),
    };
  });
}

function mocha(cwd: string, scratch: string, flags: readonly string[]): Omit<Run, 'env'> {
  const path = join(scratch, 'report.json');
  const report = ['--reporter', 'json', '--reporter-option', `output=${path}`];
  const common = ['--exit', '--timeout', '30000', ...report];
  return {
    command: [process.execPath, 'node_modules/mocha/bin/mocha.js', ...common, ...flags],
    cwd,
    read: () => (existsSync(path) ? outcomesOfMocha(path) : []),
  };
}

function outcomesOfMocha(path: string): Outcome[] {
  type Tests = readonly { fullTitle: string; err: { message?: string } }[];
  type Report = Record<'passes' | 'failures' | 'pending', Tests>;
  const { passes, failures, pending } = JSON.parse(readFileSync(path, 'utf8')) as Report;
  const as = (state: Outcome['state'], tests: Tests): Outcome[] =>
    tests.map(({ fullTitle, err }) => ({ name: fullTitle, state, message: err.message ?? '' }));
  return [...as('passed', passes), ...as('failed', failures), ...as('skipped', pending)];
}

function outcomesOfVitest(path: string): Outcome[] {
  type Test = { fullName: string; status: string; failureMessages: string[] };
  type Report = { testResults: { assertionResults: Test[] }[] };
  const { testResults } = JSON.parse(readFileSync(path, 'utf8')) as Report;
  return testResults
    .flatMap(({ assertionResults }) => assertionResults)
    .map(({ fullName, status, failureMessages }) => ({
      name: fullName,
      state: status === 'passed' || status === 'failed' ? status : 'skipped',
      message: failureMessages.join('\n'),
    }));
}

/** Leaves out suites, and tests that fail only because a test inside them does. */
function outcomesInTap(file: string, printed: string): Outcome[] {
  // A process that has died prints no summary.
  if (!/^# duration_ms/m.test(printed)) return [];
  return [...printed.matchAll(/^ *(not ok|ok) \d+ - (.*)\n([^]*?)^ *\.\.\.$/gm)]
    .filter(([, verdict, , details = '']) =>
      verdict === 'ok' ? !details.includes("type: 'suite'") : !details.includes('subtestsFailed'),
    )
    .map(([, verdict, title = '', message = '']) => ({
      name: `${file} ${title}`,
      state: verdict === 'not ok' ? 'failed' : title.includes('# SKIP') ? 'skipped' : 'passed',
      message,
    }));
}
