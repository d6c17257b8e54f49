// Tier: long

// `npm start` in a checkout that has its dependencies, and has never been built.

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';

import { ROOT } from '../../scripts/root.ts';
import { findFreePorts } from '../../src/base/net/free-ports.ts';
import { until } from '../cluster/nodes.ts';
import { run, userEnvironment } from './commands.ts';
import { copySources } from './sources.ts';

const checkout = fs.mkdtempSync(join(tmpdir(), 'quorlite-start-'));
after(() => fs.rmSync(checkout, { recursive: true }));
copySources(checkout);
fs.symlinkSync(join(ROOT, 'node_modules'), join(checkout, 'node_modules'));

const PAGE = join(checkout, 'dist/console/index.html');

test('npm start prints the address of a console that is built', async () => {
  const [port] = await findFreePorts(2);
  const args = ['start', '--', '--nodes=1', `--http-base=${port}`];
  const npm = spawn('npm', args, { cwd: checkout, env: userEnvironment(), detached: true });
  const closed = once(npm, 'close');
  let output = '';
  for (const stream of [npm.stdout, npm.stderr]) stream.on('data', (text) => (output += text));
  try {
    const printedAddress = () => {
      assert.equal(npm.exitCode, null, output);
      return /console is at (\S+)\n/.exec(output);
    };
    const [, address] = await until('the address', printedAddress, 120_000);
    const page = await (await fetch(address)).text();
    const [, script] = /<script type="module".* src="(.+?)"/.exec(page) ?? assert.fail(page);
    assert.equal((await fetch(new URL(script, address))).status, 200);
  } finally {
    if (npm.exitCode === null) process.kill(-Number(npm.pid), 'SIGINT');
    await closed;
  }
});

test('npm start and npm run example build the console again only after a change', async () => {
  const builds = async (script: string): Promise<boolean> => {
    const beforeMs = fs.statSync(PAGE, { throwIfNoEntry: false })?.mtimeMs;
    await run(checkout, 'npm', ['run', `pre${script}`]);
    return fs.statSync(PAGE).mtimeMs !== beforeMs;
  };
  await builds('start');
  assert.equal(await builds('start'), false);
  assert.equal(await builds('example'), false);

  fs.appendFileSync(join(checkout, 'console/index.html'), '<!-- pulled -->');
  assert.equal(await builds('start'), true);
  assert.match(fs.readFileSync(PAGE, 'utf8'), /pulled/);

  fs.appendFileSync(join(checkout, 'src/sqlite/text/quote.ts'), '// The console imports this.\n');
  assert.equal(await builds('example'), true);

  fs.rmSync(join(checkout, 'dist'), { recursive: true });
  assert.equal(await builds('start'), true);
});
