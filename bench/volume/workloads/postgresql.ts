import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';

import { outputOf, startServer, untilLogged } from '../testbed/programs.ts';
import type { WorkKind, WorkRow } from './work.ts';

const ROWS = ['pgbench-1', 'pgbench-16', 'select-16-proxy'] as const;

/** PostgreSQL refuses to run as root. */
const NOBODY = 65_534;
const AS_NOBODY = [
  '-C',
  '/',
  'setpriv',
  `--reuid=${NOBODY}`,
  `--regid=${NOBODY}`,
  '--clear-groups',
];

/** A data directory with pgbench's tables. It is made once, and each system gets a copy. */
let template: Promise<string> | undefined;

/** PostgreSQL with its defaults, and `pgbench` at scale 1. */
export const POSTGRESQL_WORK: WorkKind<(typeof ROWS)[number]> = {
  rows: ROWS,
  prepare: async ({ stack, folder, ports }) => {
    const directory = join(folder, 'postgresql');
    template ??= makeTemplate(ports.direct);
    await outputOf('cp', '-a', await template, directory);
    await serve(stack, directory, ports.direct);
    return {
      'pgbench-1': rowOf(ports.direct, ['-N', '--client=1']),
      'pgbench-16': rowOf(ports.direct, ['-N', '--client=16']),
      'select-16-proxy': rowOf(ports.proxy, ['-S', '--client=16']),
    };
  },
};

function rowOf(port: number, flags: readonly string[]): WorkRow {
  return {
    run: async (ms) => {
      const report = await pgbench(port, ...flags, '--no-vacuum', `--time=${Math.ceil(ms / 1000)}`);
      const count = Number(/processed: (\d+)/.exec(report)?.[1]);
      const rate = Number(/tps = (\S+)/.exec(report)?.[1]);
      return { count, ms: (1000 * count) / rate };
    },
  };
}

async function makeTemplate(port: number): Promise<string> {
  const directory = join(tmpdir(), 'postgresql');
  fs.mkdirSync(directory, 0o700);
  fs.chownSync(directory, NOBODY, NOBODY);
  await outputOf(
    ...AS_NOBODY,
    programOf('initdb'),
    '--no-sync',
    '--no-locale',
    '-Upostgres',
    directory,
  );
  await using stack = new AsyncDisposableStack();
  await serve(stack, directory, port);
  await pgbench(port, '--initialize');
  // These databases have two thirds of the files, which would only make the copies slow.
  for (const name of ['template0', 'template1']) {
    const drop = ['-c', `ALTER DATABASE ${name} IS_TEMPLATE false`, '-c', `DROP DATABASE ${name}`];
    await outputOf(programOf('psql'), '--no-psqlrc', ...drop, urlOf(port));
  }
  return directory;
}

async function serve(stack: AsyncDisposableStack, directory: string, port: number): Promise<void> {
  const flags = ['-D', directory, '-h', '127.0.0.1', '-p', String(port), '-k', ''];
  const server = startServer(stack, [...AS_NOBODY, programOf('postgres'), ...flags]);
  await untilLogged(server, 'ready to accept');
  // The last checkpoint can take longer than a server has for its stop.
  stack.defer(async () => {
    await outputOf(...AS_NOBODY, programOf('pg_ctl'), 'stop', '-D', directory);
  });
}

function pgbench(port: number, ...flags: readonly string[]): Promise<string> {
  return outputOf(programOf('pgbench'), ...flags, urlOf(port));
}

function urlOf(port: number): string {
  return `postgresql://postgres@127.0.0.1:${port}/postgres`;
}

function programOf(name: string): string {
  const newest = fs.globSync('/usr/lib/postgresql/*/bin/postgres').sort().at(-1);
  if (newest !== undefined) return join(dirname(newest), name);
  throw new Error('Run "apt-get install postgresql", or leave its rows out of --rows');
}
