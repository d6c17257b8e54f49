import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';

import { Command } from 'commander';

import { type CommandSpec, SPECS } from '../command.ts';
import { addVolumeCommands } from './commands.ts';

type VolumeSpec = CommandSpec<{ readonly volume?: string | readonly string[] | null }>;

/** Returns the volume and the second argument that a command's implementation would get. */
async function parse(t: TestContext, line: string): Promise<unknown> {
  const program = new Command().exitOverride().configureOutput({ writeErr: () => {} });
  addVolumeCommands(program, () => {});
  let parsed: unknown;
  const run: VolumeSpec['run'] = (options, first, second) => {
    // The `--volume` of `mount` adds further volumes.
    const isOption = 'volume' in options && !line.startsWith('mount');
    parsed = [isOption ? (options.volume?.toString() ?? null) : first, second];
    return Promise.resolve(0);
  };
  for (const command of program.commands.flatMap((group) => group.commands))
    t.mock.method(SPECS.get(command) as VolumeSpec, 'run', run);
  await program.parseAsync(['volume', ...line.split(' ')], { from: 'user' });
  return parsed;
}

const WITH_PATH = ['ls', 'diff', 'cat', 'export'];
const WITHOUT_PATH = ['status', 'compact', 'restore'];

test("a volume's name is the first argument", async (t) => {
  for (const verb of [...WITHOUT_PATH, 'create', 'set', 'drop', 'undrop', 'accept'])
    assert.deepEqual(await parse(t, `${verb} shop`), ['shop', null]);
  for (const verb of [...WITH_PATH, 'fork', 'mount', 'unmount'])
    assert.deepEqual(await parse(t, `${verb} shop a`), ['shop', 'a']);
  assert.deepEqual(await parse(t, 'restore --undo -- -a'), ['-a', null]);
});

test('a single argument is the path, and --volume names the volume too', async (t) => {
  for (const verb of [...WITH_PATH, 'unmount'])
    assert.deepEqual(await parse(t, `${verb} shop`), [null, 'shop']);
  for (const verb of WITH_PATH)
    assert.deepEqual(await parse(t, `${verb} a --volume shop`), ['shop', 'a']);
  for (const verb of [...WITHOUT_PATH, 'ls', 'diff']) {
    assert.deepEqual(await parse(t, verb), [null, null]);
    assert.deepEqual(await parse(t, `${verb} --volume shop`), ['shop', null]);
  }
});

test('the argument must agree with --volume, and overrides a variable', async (t) => {
  for (const line of ['restore shop', 'cat shop a']) {
    await assert.rejects(parse(t, `${line} --volume blog`), /argument and --volume disagree/);
    assert.deepEqual(await parse(t, `${line} --volume shop`), await parse(t, line));
  }
  process.env['QUORLITE_EXPORT_VOLUME'] = 'blog';
  t.after(() => delete process.env['QUORLITE_EXPORT_VOLUME']);
  assert.deepEqual(await parse(t, 'export a'), ['blog', 'a']);
  assert.deepEqual(await parse(t, 'export shop a'), ['shop', 'a']);
});

test('a missing, surplus or empty argument is refused', async (t) => {
  for (const verb of ['cat', 'export', 'unmount'])
    await assert.rejects(parse(t, verb), /missing required argument '(?:path|directory)'/);
  await assert.rejects(parse(t, 'ls shop a b'), /too many arguments/);
  await assert.rejects(parse(t, 'restore  --undo'), /it is empty/);
});

test('each name counts in a command that takes several', async (t) => {
  for (const verb of WITHOUT_PATH) {
    for (const names of ['--volume db --volume files', 'db files', 'db files db'])
      assert.deepEqual(await parse(t, `${verb} ${names}`), ['db,files', null]);
    for (const names of ['--volume db --volume=', '--volume=,', 'db '])
      await assert.rejects(parse(t, `${verb} ${names}`), /a name is empty/);
  }
});
