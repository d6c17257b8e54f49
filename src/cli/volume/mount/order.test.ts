import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Command } from 'commander';

import { addCommand } from '../../command.ts';
import { MOUNT } from './commands.ts';
import { lineOf, orderOf } from './order.ts';

const skip = process.platform !== 'linux' && 'volumes need Linux';

/** Returns the volumes, folders and command of a line. */
async function parse(text: string): Promise<string> {
  const program = new Command().enablePositionalOptions().exitOverride();
  let found = '';
  const run: typeof MOUNT.run = (options, name, directory, words) => {
    const line = lineOf(options, [name, directory], words);
    const folders = orderOf(line).folders.map((one) => `${one.volume}:${one.directory}`);
    found = `${folders.join()} [${line.words.join(' ')}]`;
    return Promise.resolve(0);
  };
  addCommand(program.command('volume'), { ...MOUNT, run }, () => {});
  await program.parseAsync(['volume', 'mount', ...text.split(' ')], { from: 'user' });
  return found;
}

test('volume mount tells its volumes from its command', { skip }, async () => {
  for (const [line, expected] of Object.entries({
    'a /x': 'a:/x []',
    'a /x ls': 'a:/x [ls]',
    '-- a /x ls -l': 'a:/x [ls -l]',
    '--volume /x=a --volume /b -- ls': 'a:/x,b:/b [ls]',
    '--volume /b -- runuser -- ls --volume': 'b:/b [runuser -- ls --volume]',
    'a /x --volume /y=b -- ls -l': 'a:/x,b:/y [ls -l]',
  }))
    assert.equal(await parse(line), expected);
});

test('volume mount refuses options that could not work', { skip }, async () => {
  for (const [line, expected] of Object.entries({
    '--wait': /give its name and a directory/,
    'a --volume /b -- ls': /give its name and a directory/,
    'a /x --health tcp://127.0.0.1:1': /--health needs a command/,
    'a /x --proxy-no-hold -- ls': /--proxy-no-hold needs --proxy/,
    'a /x --app-version 1 --app-version-file v -- ls': /not both/,
    'a /x --app-version-file /x/v -- ls': /must be outside the volume at \/x/,
    'a /x --proxy 80=unix:/x/s -- ls': /must be outside the volume at \/x/,
    'a /x --health unix:/proc/self/s -- ls': /follows no link/,
  }))
    await assert.rejects(parse(line), expected);
});
