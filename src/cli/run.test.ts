import assert from 'node:assert/strict';
import path from 'node:path';
import { test } from 'node:test';

import type { Command } from 'commander';

import { runAndListen } from './run.suite.ts';
import { makeProgram } from './run.ts';

/** `node --test --test-update-snapshots` regenerates the snapshot files. */
const TESTDATA = path.join(import.meta.dirname, 'testdata');

const SCREEN_LINES = 50;

function helpOf(command: Command): string {
  let text = '';
  command.configureOutput({
    writeOut: (written) => (text += written),
    getOutHasColors: () => false,
  });
  command.outputHelp();
  return text;
}

function hasShortHelp({ options }: Command): boolean {
  return options.some(({ long }) => long === '--help-all');
}

/** Returns all subcommands recursively, each with its full name. */
function partsOf(command: Command, prefix = ''): readonly (readonly [string, Command])[] {
  return command.commands.flatMap((part) => {
    const name = `${prefix}${part.name()}`;
    return [[name, part] as const, ...partsOf(part, `${name}-`)];
  });
}

const program = makeProgram(() => undefined);

for (const [name, command] of [[program.name(), program] as const, ...partsOf(program)]) {
  test(`the help of ${name} matches its snapshot`, (t) => {
    const file = path.join(TESTDATA, `help-${name}.txt`);
    t.assert.fileSnapshot(helpOf(command), file, { serializers: [String] });
  });
}

for (const [name, command] of partsOf(program).filter(([, one]) => hasShortHelp(one))) {
  test(`the full help of ${name} has each option, and matches its snapshot`, async (t) => {
    const { code, stdout } = await runAndListen([...name.split('-'), '--help-all']);
    assert.equal(code, 0);
    for (const { flags } of command.options) assert.ok(stdout.includes(flags), flags);
    const file = path.join(TESTDATA, `help-all-${name}.txt`);
    t.assert.fileSnapshot(stdout, file, { serializers: [String] });
  });
}

test('the help of each command fits on a screen', () => {
  for (const [name, command] of partsOf(program))
    assert.ok(helpOf(command).split('\n').length <= SCREEN_LINES, name);
});

test('run() suggests an option that only the full help shows', async () => {
  assert.match((await runAndListen(['serve', '--scrub-rat', '1'])).stderr, /mean --scrub-rate/);
});

test('run() suggests a correction for an unknown command, and returns 2', async () => {
  const { code, stderr, stdout } = await runAndListen(['srve']);
  assert.equal(code, 2);
  assert.equal(stdout, '');
  assert.equal(
    stderr,
    "quorlite: Cannot understand the command line: unknown command 'srve' " +
      '(Did you mean serve?); see quorlite --help\n',
  );
});

test('run() suggests a correction for an unknown flag, and returns 2', async () => {
  const { code, stderr } = await runAndListen(['serve', '--hearbeat', '1s']);
  assert.equal(code, 2);
  assert.match(stderr, /^quorlite: .*unknown option '--hearbeat' \(Did you mean --heartbeat\?\)/);
});

test('run() rejects extra arguments, and returns 2', async () => {
  const { code, stderr } = await runAndListen(['serve', 'extra']);
  assert.equal(code, 2);
  assert.match(stderr, /too many arguments.*; see quorlite serve --help/);
});

test('run() reports an invalid value in one line, and returns 1', async () => {
  const { code, stderr } = await runAndListen(['serve', '--http', '4001']);
  assert.equal(code, 1);
  assert.equal(
    stderr,
    'quorlite: Cannot use --http 4001: it must be host:port, such as 127.0.0.1:4001\n',
  );
});

test('run() shows how to write an age when --at has only a duration', async () => {
  const { code, stderr } = await runAndListen(['restore', 'a.db', '--at', '10m']);
  assert.equal(code, 1);
  assert.match(stderr, /--at 10m: an age must be like "90s ago"/);
});

test('run() prints the version', async () => {
  const { code, stdout } = await runAndListen(['--version']);
  assert.equal(code, 0);
  assert.match(stdout, /^\d+\.\d+\.\d+\n$/);
});

test('run() takes help, -h and version in place of the long flags', async () => {
  for (const [line, same] of [
    ['version', '--version'],
    ['help', '--help'],
    ['-h', '--help'],
    ['unknown -h', '--help'],
    ['-- version', 'version'],
    ['help run', 'run --help'],
    ['run -h', 'run --help'],
    ['help volume restore', 'volume restore --help'],
    ['volume help restore', 'volume restore --help'],
    ['marmot -h', 'marmot --help'],
  ] as const)
    assert.deepEqual(await runAndListen(line.split(' ')), await runAndListen(same.split(' ')));
});

test('run() prints a page of the manual, and no other file', async () => {
  for (const topic of ['volumes', 'volumes.md.', 'docs/volumes.md', '../volumes.md#limits'])
    assert.match((await runAndListen(['help', topic])).stdout, /^# .*volume(?![^]*<(?:!--|a id))/);
  assert.match((await runAndListen(['help', 'docs/deploy-run.md'])).stdout, /## HAProxy/);
  assert.match((await runAndListen(['help', 'applications.md'])).stdout, /## Deploy a new version/);
  assert.match((await runAndListen(['help', 'QuorliteDiskFull'])).stdout, /^## QuorliteDiskFull/m);
  for (const topic of [
    'nothing',
    'runbook/../../README.md',
    'console.png',
    'deploy/../tsconfig.json',
    'main.ts',
    '',
  ]) {
    const { code, stderr } = await runAndListen(['help', topic]);
    assert.equal(code, 2);
    assert.match(stderr, /no command or page .*see quorlite help --help/);
  }
});

test('run() prints a file of the guides, unless its name fits several', async () => {
  assert.match((await runAndListen(['help', 'shop-compose.service'])).stdout, /^ExecStart=/m);
  assert.match((await runAndListen(['help', 'docker/compose.yaml'])).stdout, /^# Three nodes/);
  const { code, stdout, stderr } = await runAndListen(['help', 'compose.yaml']);
  assert.deepEqual([code, stdout], [2, '']);
  assert.match(stderr, /deploy\/containers\/compose.yaml, deploy\/docker\/compose.yaml/);
});

test("run() points to a subcommand's own help, in one sentence", async () => {
  const { stderr } = await runAndListen(['volume', 'list', 'shop']);
  assert.match(stderr, /but got 1: shop; see quorlite volume list --help\n$/);
});
