/** Runs the code blocks of a Markdown page in order, in one shell and one temporary directory. */

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempDisposableSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';

import { ROOT } from '../../scripts/root.ts';
import { open } from '../../src/index.ts';
import { isAlive, MAIN } from '../cluster/program.ts';
import { ELECTION_MS } from '../fault/cluster.ts';
import { matches } from './output.ts';
import type { Block, Page } from './pages.ts';
import { findPortRange, replacePorts } from './ports.ts';

const TIMEOUT_MS = 300_000;
const SEPARATOR = '-- next block --';

/**
 * A page that contains this link assumes the cluster and the table from getting-started.md. The
 * test creates them before it runs the page's examples.
 */
const NEEDS_CLUSTER = /\[example cluster\]\([\w./]*getting-started\.md/;
const TABLE = `CREATE TABLE city (id INTEGER PRIMARY KEY, name TEXT UNIQUE);
  INSERT INTO city (name) VALUES ('Oslo'), ('Bergen')`;

/** This page needs other people's packages, so test/compat runs it. */
export const RECIPES = 'docs/reference/recipes.md';

/** These pages need a mount, so volumes.test.ts runs them, in this order and on one node. */
export const VOLUME_PAGES: readonly string[] = [
  'docs/guide/volumes.md',
  'docs/guide/volume-speed.md',
  'docs/guide/undo-on-a-volume.md',
  'docs/reference/volume-data.md',
  'docs/guide/attached-volumes.md',
];

/**
 * Runs the code blocks of a documentation page. Rejects if a block fails, or if its output differs
 * from the output that the page shows. `packages` is a `node_modules` for the examples.
 */
export async function runPage(page: Page, packages?: string): Promise<void> {
  await using stack = new AsyncDisposableStack();
  const directory = stack.use(mkdtempDisposableSync(join(tmpdir(), 'quorlite-docs-'))).path;
  if (packages !== undefined) symlinkSync(packages, join(directory, 'node_modules'));
  const firstPort = await findPortRange();
  const blocks = page.blocks
    .filter(({ kind }) => kind !== 'marked')
    .map((block) => ({ ...block, code: replacePorts(block.code, firstPort) }));
  if (NEEDS_CLUSTER.test(page.prose)) await startCluster(stack, directory, firstPort);
  const steps = stepsOf(blocks);
  await runScript(steps.map(scriptOf).join('\n'), directory, firstPort);
  const wrong: string[] = [];
  for (const [at, step] of steps.entries()) {
    const outputs = readFileSync(join(directory, `.out-${at}`), 'utf8').split(SEPARATOR);
    for (const [part, block] of step.entries()) {
      const next = blocks[blocks.indexOf(block) + 1];
      const output = outputs[part] ?? '';
      // A failed SQL statement still gets HTTP status 200, so curl succeeds. Look for the error in
      // the output instead.
      const isRight =
        next?.kind === 'output' ? matches(next, output) : !/"error": ?"[^"]/.test(output);
      if (!isRight) wrong.push(`${block.place} printed:\n${output}`);
    }
  }
  assert(wrong.length === 0, wrong.join('\n'));
}

/**
 * Groups code blocks into steps. Consecutive JavaScript blocks form one step, and run as one
 * program. Every other block is a separate step.
 */
function stepsOf(blocks: readonly Block[]): readonly (readonly [Block, ...Block[]])[] {
  const steps: [Block, ...Block[]][] = [];
  for (const block of blocks.filter(({ kind }) => kind !== 'output')) {
    const last = steps.at(-1);
    if (block.kind === 'js' && block.attribute !== 'new' && last?.[0].kind === 'js')
      last.push(block);
    else steps.push([block]);
  }
  return steps;
}

function scriptOf(step: readonly [Block, ...Block[]], at: number): string {
  const [{ kind, attribute, place }] = step;
  let code = step.map((block) => block.code).join(`console.log('${SEPARATOR}');\n`);
  const file = kind === 'js' ? `step-${at}.mjs` : attribute.replace('file=', '');
  if (kind !== 'sh') code = `cat > ${file} <<'END_OF_BLOCK'\n${code}END_OF_BLOCK\n`;
  if (kind === 'js') code += `node ${file}\n`;
  return `echo 'Running ${place}' >&2\n{\n${code}} > "$HOME/.out-${at}"`;
}

async function runScript(script: string, directory: string, firstPort: number): Promise<void> {
  const launcher = `#!/bin/sh\nexec node '${MAIN}' "$@"\n`;
  writeFileSync(join(directory, 'quorlite'), launcher, { mode: 0o755 });
  writeFileSync(join(directory, '.curlrc'), 'fail\nsilent\nshow-error\n');
  // If the test process dies, the pipe on descriptor 3 closes. The shell then kills its process
  // group, so that no example keeps running.
  const watchdog = '( (read -r <&3 || kill -9 0) & )';
  const report = `trap 'tail -n 5 "$HOME"/.out-* >&2' EXIT`;
  const preload = import.meta.resolve('./preload.ts');
  const shell = spawn('bash', ['-euo', 'pipefail', '-c', `${watchdog}\n${report}\n${script}`], {
    cwd: directory,
    detached: true,
    timeout: TIMEOUT_MS,
    stdio: ['ignore', 'ignore', 'pipe', 'pipe'],
    env: {
      HOME: directory,
      PATH: [directory, dirname(process.execPath), process.env['PATH']].join(':'),
      NODE_OPTIONS: `${process.env['NODE_OPTIONS'] ?? ''} --import ${preload}`,
      NODE_COMPILE_CACHE: join(ROOT, 'node_modules/.cache/quorlite-docs'),
      QUORLITE_TEST_BUILT: process.env['QUORLITE_TEST_BUILT'],
      QUORLITE_ELECTION_TIMEOUT: `${ELECTION_MS}ms`,
      npm_config_update_notifier: 'false',
      DOCS_FIRST_PORT: String(firstPort),
    },
  });
  let log = '';
  shell.stderr?.setEncoding('utf8').on('data', (text: string) => (log += text));
  shell.once('exit', () => {
    if (shell.pid !== undefined && isAlive(-shell.pid)) process.kill(-shell.pid, 'SIGKILL');
  });
  await once(shell, 'close');
  const lines = [...new Set(log.slice(log.lastIndexOf('Running ')).split('\n'))];
  assert(shell.exitCode === 0, `${lines.join('\n')}\nExit code: ${shell.exitCode ?? 'timed out'}`);
}

async function startCluster(
  stack: AsyncDisposableStack,
  root: string,
  firstPort: number,
): Promise<void> {
  const address = (offset: number): string => `127.0.0.1:${firstPort + offset}`;
  const peers = [1, 3, 5].map(address);
  const opening = peers.map(async (listen, at) => {
    const id = `n${at + 1}`;
    const directory = join(root, 'quorlite-dev', id);
    const http = { listen: address(2 * at) };
    return stack.use(
      await open({ id, directory, listen, peers, http, electionTimeoutMs: ELECTION_MS }),
    );
  });
  const [db] = await Promise.all(opening);
  await db?.execute(TABLE);
}
