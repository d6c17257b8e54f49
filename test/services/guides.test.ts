// Tier: service
// Alone: the nodes must report no problem, and slow syncs are one.

// Runs the blocks of the application guides, as they are written, on three machines.

import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { promisify } from 'node:util';

import { until } from '../cluster/nodes.ts';
import { MAIN } from '../cluster/program.ts';
import { type Block, parsePage, readPages } from '../docs/pages.ts';
import { isolatedTest } from '../fault/isolated.ts';
import { Network, NETWORK_NEEDS } from '../fault/network.ts';
import { awaitNoProblems } from './no-problems.ts';
import { installed } from './volumes/application.ts';

const BASH = ['bash', '--norc', '-ec'];

/** The network's own temporary file system. */
const ROOT = '/run/netns';
const HOME = `${ROOT}/home`;
const ENV = {
  ...process.env,
  HOME,
  PATH: [ROOT, dirname(process.execPath), installed('django', 'bin'), process.env.PATH].join(':'),
  INSTALLED: installed('', ''),
  GITEA_I_AM_BEING_UNSAFE_RUNNING_AS_ROOT: 'true',
  SECRET_KEY_BASE: 'only-for-this-test',
  QUORLITE_ELECTION_TIMEOUT: '3s',
};

/** The page with a section for each application, and those with the steps that all share. */
const APPLICATIONS_PAGE = 'docs/guide/common-applications.md';
const SHARED_PAGES = new Set(['docs/guide/volumes.md', 'docs/guide/deploy-a-version.md']);

const NODE_PID = "$(curl -s 'localhost:4001/status?key=os.pid')";

/** Returns the words that run shell code on a machine. */
type Machine = (code: string) => string[];

for (const name of ['node', 'pocketbase', 'django', 'gitea', 'rails'])
  isolatedTest({
    file: import.meta.filename,
    name: `the guide for ${name} starts, deploys, and survives a kill`,
    own: 'processes',
    needs: `test -w /dev/fuse; ${NETWORK_NEEDS}`,
    scenario: () => follow(name),
  });

async function follow(name: string): Promise<void> {
  const blocks = blocksFor(name);
  const step = (which: string): string =>
    blocks.find(({ attribute }) => attribute === `step=${which}`)?.code ?? assert.fail(which);
  const specs = new Network(3).specs(ROOT);
  mkdirSync(HOME);
  writeFileSync(`${ROOT}/quorlite`, `#!/bin/sh\nexec node '${MAIN}' "$@"`, { mode: 0o755 });
  const edits = blocks
    .filter(({ attribute }) => attribute.startsWith('append='))
    .map(({ attribute, code }) => `cat >> ${attribute.slice(7)} <<'END'\n\n${code}END`);
  const existing = join(import.meta.dirname, 'guides-existing.sh');
  await run([...BASH, [`source '${existing}' ${name}`, ...edits].join('\n')]);

  const machines = await Promise.all(
    specs.map(async ({ prefix, peer, directory }) => {
      const enter = `cp -a ~ ${directory}; mount --bind ${directory} ~; echo; exec sleep 1h`;
      const holder = spawn('env', [...prefix, 'unshare', '-m', 'sh', '-ec', enter], { env: ENV });
      await once(holder.stdout, 'data');
      const variables = step('prepare')
        .replace('10.0.0.1:4002', peer)
        .replaceAll('10.0.0.', '10.77.0.');
      const shell = ['nsenter', `--target=${holder.pid}`, '--net', '--mount', ...BASH];
      return (code: string): string[] => [...shell, `${variables}cd ~/app\n${code}`];
    }),
  );
  const serves = async (machine: Machine): Promise<void> => {
    const answer = async (): Promise<string | null> => {
      await delay(500);
      return run(machine(step('check'))).catch(() => null);
    };
    assert.equal(await until('the application', answer, 180_000), step('output').trim());
  };
  const activeFirst = async (): Promise<typeof machines> => {
    const roles = await Promise.all(
      machines.map((one) => run(one('curl -s localhost:4001/active'))),
    );
    const at = roles.indexOf('active');
    assert.notEqual(at, -1);
    return [machines[at], ...machines.toSpliced(at, 1)];
  };

  try {
    for (const machine of machines)
      spawn('env', machine(step('start')), { env: ENV, stdio: 'inherit' });
    for (const machine of machines) await serves(machine);
    const [old, ...standbys] = await activeFirst();
    for (const machine of standbys) await run(machine(step('install')));
    assert.match(await run(old(step('move'))), /in version 2/);
    await run(old(step('install')));
    const [active, ...others] = await activeFirst();
    await run(active(`kill -9 ${NODE_PID}`));
    for (const machine of others) await serves(machine);
    for (const machine of others) await run(machine(step('job')));
    if (name === 'pocketbase') await restartAll(active, others, step('start'));
  } finally {
    // The end of this process ends all others in its namespace.
    setImmediate(() => process.exit());
  }
}

/** Returns the blocks of the application's section, and of the shared pages. */
function blocksFor(name: string): readonly Block[] {
  const text = readFileSync(join(import.meta.dirname, '../..', APPLICATIONS_PAGE), 'utf8');
  const section = text.split(/^## /m).find((one) => one.toLowerCase().startsWith(`${name}\n`));
  const own = parsePage(APPLICATIONS_PAGE, section ?? assert.fail(name));
  const shared = readPages().filter(({ path }) => SHARED_PAGES.has(path));
  return [own, ...shared].flatMap((page) => page.blocks);
}

/** Starts the killed node, and restarts each node in turn. No problem may remain. */
async function restartAll(
  killed: Machine,
  others: readonly Machine[],
  start: string,
): Promise<void> {
  const startAgain = async (machine: Machine): Promise<void> => {
    spawn('env', machine(start.replace('echo 1 > VERSION', '')), { env: ENV, stdio: 'inherit' });
    const ready = machine('sleep 0.5; curl -sf localhost:4001/readyz');
    await until('a ready node', () => run(ready).catch(() => null), 180_000);
  };
  await startAgain(killed);
  for (const machine of [...others, killed]) {
    await run(machine(`pid=${NODE_PID}; kill $pid; while kill -0 $pid; do sleep 0.2; done`));
    await startAgain(machine);
  }
  await awaitNoProblems((command) => run(killed(command)));
}

async function run(words: readonly string[]): Promise<string> {
  return (await promisify(execFile)('env', words, { env: ENV })).stdout.trim();
}
