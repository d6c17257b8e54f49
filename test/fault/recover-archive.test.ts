// Tier: long

import assert from 'node:assert/strict';
import { cpSync, mkdirSync, mkdtempDisposableSync, renameSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';

import { runProgram } from '../cluster/program.ts';
import { ArchivedNode } from './archived-node.ts';

const KEY = `--archive-key=${'0123456789abcdef'.repeat(4)}`;

test('neither recover nor its node drops what only the archive has, until told to', async () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'quorlite-recover-'));
  mkdirSync(join(folder.path, 'the archive'));
  await using node = new ArchivedNode(`file://${folder.path}/the%20archive`);
  const recover = (...flags: string[]) => runProgram(['recover', '--data', node.data, ...flags]);
  const earlier = join(folder.path, 'earlier');
  node.args.push(KEY, '--archive-retention=1h');
  for (const rows of ['1', '1,2']) {
    await node.start();
    await node.insert(Number(rows.at(-1)));
    await node.untilRestored(rows, KEY);
    await node.kill();
    if (rows === '1') cpSync(node.data, earlier, { recursive: true });
  }
  const current = await recover('--dry-run', KEY);
  assert.match(current.stdout, /^main +\d+ +\d+ +20\d\d-\S+Z$/m);
  assert.match(current.stdout, /has nothing that this node lacks/);

  rmSync(node.data, { recursive: true });
  renameSync(earlier, node.data);
  const refused = await recover('--yes', KEY);
  assert.notEqual(refused.code, 0);
  assert.match(refused.stderr, /changes to main until 20.*--restore-from.*--accept-loss/);

  const withoutKey = await recover('--yes');
  assert.equal(withoutKey.code, 0);
  assert.match(withoutKey.stderr, /was not compared with this node/);
  await node.start();
  const { error } = await node.until((status) => status.error !== null || status.isHealthy);
  assert.match(String(error), /changes to main until .* that the recovered node lacked/);
  await node.kill();
  assert.equal(await node.restored(KEY), '1,2');

  const { stdout } = await recover('--yes', '--json', '--accept-loss', KEY);
  assert.match(stdout, /"newer": \[\s*\{\s*"name": "main"/);
  await node.start();
  await node.untilRestored('1', KEY);
});
