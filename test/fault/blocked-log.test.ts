// Tier: long

import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { setTimeout as pause } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';

import { findFreePorts } from '../../src/base/net/free-ports.ts';
import { programFile } from '../../src/base/system/package-files.ts';
import { connect } from '../../src/sdk/remote/connect.ts';
import { until } from '../cluster/nodes.ts';
import { send } from './sql.ts';

const skip = process.platform === 'linux' ? false : 'needs the pipes of Linux';

function folderOf(context: TestContext): string {
  const folder = fs.mkdtempSync(join(tmpdir(), 'quorlite-log-'));
  context.after(() => fs.rmSync(folder, { recursive: true, maxRetries: 5 }));
  return folder;
}

/** Starts a node whose output nobody reads, and lets it log the election of a new database. */
async function exercise(cwd: string, output: number | 'pipe', words: readonly string[]) {
  const [http, peer] = (await findFreePorts(2)).map((port) => `127.0.0.1:${port}`);
  const main = fileURLToPath(programFile('cli/main'));
  const args = [main, ...words.toSpliced(1, 0, `--http=${http}`, `--peer=${peer}`)];
  const child = spawn(process.execPath, args, { cwd, stdio: ['ignore', output, output] });
  const exited = once(child, 'exit');
  try {
    const probe = `http://${http}/${words[0] === 'run' ? 'active' : 'readyz'}`;
    await until(
      probe,
      async () => (await send(probe, null, 5000)).status === 200 || pause(100, null),
    );
    await using db = connect({ nodes: [`http://${http}`] });
    for (const name of ['a', 'b', 'c']) {
      await db.databases.create(name);
      await db.database(name).execute('CREATE TABLE t (n)');
    }
    child.kill('SIGTERM');
    return await until('the exit', () => child.exitCode ?? child.signalCode);
  } finally {
    child.kill('SIGKILL');
    await exited;
  }
}

test(
  'a node starts, serves and stops while its output is a full pipe',
  { skip },
  async (context) => {
    const folder = folderOf(context);
    execFileSync('mkfifo', [`${folder}/log`]);
    const pipe = fs.openSync(`${folder}/log`, fs.constants.O_RDWR | fs.constants.O_NONBLOCK);
    context.after(() => fs.closeSync(pipe));
    assert.ok(fs.writeSync(pipe, Buffer.alloc(2 ** 22)) < 2 ** 22);
    assert.equal(await exercise(folder, pipe, ['serve']), 0);
  },
);

test('a node serves and stops while its command fills their socket', { skip }, async (context) => {
  const words = ['run', '--', 'sh', '-c', 'exec yes >&2'];
  assert.match(String(await exercise(folderOf(context), 'pipe', words)), /^(0|143|SIGKILL)$/);
});

test('a logger drops lines beyond its buffer, and says how many', { skip }, async () => {
  const program = `
    import { createLogger } from '${import.meta.resolve('../../src/cli/logger.ts')}';
    const logger = createLogger({ level: 'info', format: 'json' });
    for (let n = 0; n < 5000; n++) logger.info('x'.repeat(1000), { n });
    console.log('done');
    process.stdin.resume();`;
  using child = spawn(process.execPath, ['--input-type=module', '-e', program]);
  await once(child.stdout, 'data', { signal: AbortSignal.timeout(45_000) });
  let text = '';
  child.stderr.on('data', (chunk: Buffer) => (text += chunk.toString()));
  await until('the notice', () => /"dropped".*\n/.test(text) || null);
  const lines = text
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line) as Record<string, number>);
  assert.equal(lines.pop()?.['dropped'], 5000 - lines.length);
  assert.deepEqual(
    lines.map(({ n }) => n),
    [...lines.keys()],
  );
});
