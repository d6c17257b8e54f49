// Tier: long

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempDisposableSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';

import { ROOT } from '../../scripts/root.ts';
import { findFreePorts } from '../../src/base/net/free-ports.ts';
import { must } from '../../src/base/pure/assert.ts';
import { MAIN } from '../cluster/program.ts';
import { Terminal } from '../cluster/terminal.ts';
import { CHROMIUM, Visitor } from '../console/visitor.ts';
import { readPages } from '../docs/pages.ts';
import { describe, sh, volumeTests } from './volume-test.ts';

/** Not `nobody`, whose id a user namespace also shows for all other users. */
const AS_USER = 'setpriv --reuid 54321 --regid 54321 --clear-groups';

const test = volumeTests(import.meta.filename, `tmux -V; ${AS_USER} unshare -Urm true`);

test('without root, a key fails the example over while a browser shows it', async () => {
  await using stack = new AsyncDisposableStack();
  const { home, quorlite } = await makeUser(stack);
  const [listen, target, base] = await findFreePorts(8);
  const line = tutorialCommand()
    .replace('quorlite dev', `dev --http-base ${base}`)
    .replace(':8080=127.0.0.1:3001', `:${listen}=127.0.0.1:${target}`)
    .replace('node node_modules/quorlite', '../node ../package');
  await using terminal = await Terminal.start(`${line} ${target}`.split(' '), quorlite);
  const { chromium } = await import('playwright-core');
  const executablePath = must(CHROMIUM, () => 'Chromium is not installed');
  await using browser = await chromium.launch({ executablePath, args: ['--disable-gpu'] });
  const user = new Visitor(await browser.newPage());
  const [, first] = await terminal.matches(/Press k to kill (n\d)/);
  await user.page.goto(`http://127.0.0.1:${listen}/`);
  await user.page.locator('[type=file]').setInputFiles(join(ROOT, 'docs/images/console.png'));
  await user.submit({ Message: '<b>Hello</b>' });
  await user.sees('<b>Hello</b>');

  await terminal.type('k');
  await terminal.matches(new RegExp(`took over from ${first} after [^]*r to restart ${first}`));
  await user.sees(/which took over/);
  await terminal.type('k');
  await terminal.matches(/waits for a majority/);
  await user.sees('Waiting for the application');
  await terminal.type('r');
  await terminal.matches(/starts again[^]* after [\d.]+ s/);
  await user.sees(/which took over/);
  await user.sees('<b>Hello</b>');
  await user.page.waitForFunction('document.querySelector("img").naturalWidth > 0');
  assert.deepEqual(user.problems, []);
  await terminal.type('q');
  assert.equal(await terminal.ended(), 0, await terminal.screen());
  assert.equal(await sh(home, 'find . ../tmp -mindepth 1'), './data');
});

test('dev offers to restart a node that exits while another one serves', async () => {
  await using stack = new AsyncDisposableStack();
  const { quorlite } = await makeUser(stack);
  const [base] = await findFreePorts(6);
  const line = `dev --http-base ${base} --volume data -- sleep 600`;
  await using terminal = await Terminal.start(line.split(' '), quorlite);
  const [, active] = await terminal.matches(/Press k to kill (n\d)/);
  const standby = active === 'n1' ? 'n2' : 'n1';
  const [, url] = await terminal.matches(new RegExp(`quorlite ${standby} serves (\\S+)`));
  const status = await (await fetch(`${url}/status`)).json();
  process.kill(status.os.pid, 'SIGKILL');
  await terminal.matches(new RegExp(`Press r to restart ${standby}, k to kill`));
  await terminal.type('q');
  assert.equal(await terminal.ended(), 0, await terminal.screen());
});

test('the command has its paths, variables and rights, and changes only a copy', async () => {
  await using stack = new AsyncDisposableStack();
  const { home, quorlite } = await makeUser(stack);
  await sh(home, `printf old > log; chown 54321 log; echo 'app-version = "7"' > ../options.toml`);
  const before = await describe(home);
  const [base] = await findFreePorts(2);
  process.env['server.port'] = '80';
  const program = `fs.appendFileSync('${home}/log', '+');
    const [rights] = /(?<=CapEff:\\t).*/.exec(fs.readFileSync('/proc/self/status', 'utf8'));
    console.log(fs.readFileSync('log', 'utf8'), process.env['server.port'], rights);
    setInterval(() => {}, 1000)`;
  const line = `dev --nodes 1 --http-base ${base} --volume . --data ../tmp/kept`;
  for (const expected of ['old+', 'old++']) {
    const words = [...line.split(' '), '--options=../options.toml', '--', '../node', '-e', program];
    await using terminal = await Terminal.start(words, quorlite);
    assert.equal((await terminal.matches(/n1 \| (\S+) 80 0+$/m))[1], expected);
    assert.match(
      await (await fetch(`http://127.0.0.1:${base}/application`)).text(),
      /"version":"7"/,
    );
    assert.doesNotMatch(await terminal.screen(), /originals/);
    await terminal.type('', 'C-c');
    assert.equal(await terminal.ended(), 0, await terminal.screen());
  }
  assert.equal(await describe(home), before);
  await sh(home, `${AS_USER} rm -rf ../tmp/kept`);
});

test('dev starts no node for an application that cannot run, and says why', async () => {
  await using stack = new AsyncDisposableStack();
  const { home, quorlite } = await makeUser(stack);
  const [free, used, base] = await findFreePorts(8);
  await using other = createServer().listen(used, '127.0.0.1');
  await once(other, 'listening');
  await sh(home, 'mkdir closed; (umask 077; touch closed/key)');
  const dev = (rest: string) =>
    sh(home, `${quorlite.join(' ')} dev --http-base ${base} --volume ${rest}`);
  await assert.rejects(dev('data -- ./absent'), /Cannot start \.\/absent/);
  await assert.rejects(dev('. --data nodes -- true'), /contains the data directory/);
  await assert.rejects(dev('closed -- true'), /Cannot copy .*key.*denied/);
  await assert.rejects(dev(`data --proxy 127.0.0.1:${free}=127.0.0.1:${used} -- true`), /in use/);
  await sh(home, 'chmod 600 ../devices/fuse');
  await assert.rejects(dev('data -- true'), /Cannot mount a volume: .*as root.*quorlite sidecar/);
  assert.equal(await sh(home, 'ls -A; ls -A ../tmp'), 'closed');
});

function tutorialCommand(): string {
  const tutorial = readPages().find(({ path }) => path === 'docs/guide/getting-started.md');
  const block = tutorial?.blocks.find(({ code }) => code.startsWith('quorlite dev --volume'));
  return must(block, () => 'The tutorial starts no application').code.trim();
}

/**
 * Gives a user a folder, the package, and a FUSE device in this test's mount namespace. Returns the
 * folder, and the words that run `quorlite` there as that user.
 */
async function makeUser(
  stack: AsyncDisposableStack,
): Promise<{ home: string; quorlite: string[] }> {
  const { path } = stack.use(mkdtempDisposableSync(join(tmpdir(), 'quorlite-user-')));
  await sh(
    path,
    `chmod 755 .; mkdir own tmp package devices; chown 54321 own tmp; touch node
     mount --bind -o ro '${ROOT}' package; mount --bind '${process.execPath}' node
     mount -t tmpfs none devices; mknod -m 666 devices/fuse c 10 229
     mount --bind devices/fuse /dev/fuse`,
  );
  stack.defer(async () => void (await sh(path, 'umount -l package node devices')));
  const home = join(path, 'own');
  const environment = `env -C ${home} -u NODE_COMPILE_CACHE TMPDIR=${path}/tmp`;
  const main = join('../package', relative(ROOT, MAIN));
  return { home, quorlite: `${AS_USER} ${environment} ../node ${main}`.split(' ') };
}
