// Tier: long

import assert from 'node:assert/strict';
import { cpSync, mkdirSync, mkdtempDisposableSync, renameSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';

import { runProgram } from '../cluster/program.ts';
import { ArchivedNode } from './archived-node.ts';

const KEY = `--archive-key=${'0123456789abcdef'.repeat(4)}`;

test('a recovered node takes what only the archive has, before it serves', async () => {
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
  assert.match((await recover('--dry-run')).stdout, /archive was NOT COMPARED/);
  const { stdout } = await recover('--yes', KEY);
  assert.match(stdout, /^main +writes +20\d\d-\S+Z$/m);
  const addresses = ['--http', '127.0.0.1:0', '--peer', '127.0.0.1:0'];
  const bare = await runProgram(['serve', '--data', node.data, ...addresses]);
  assert.match(bare.stderr, /Cannot end the recovery: the node lacks --archive/);

  const again = await recover('--yes', '--json', KEY);
  assert.match(again.stdout, /"newer": \[\s*\{\s*"name": "main"/);
  await node.start();
  await node.insert(3);
  await node.untilRestored('1,2,3', KEY);
});

test('a recovered node takes an archive that its cluster began while it was away', async () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'quorlite-recover-'));
  await using node = new ArchivedNode(`file://${folder.path}`);
  const recover = () =>
    runProgram(['recover', '--data', node.data, '--archive', node.archive, '--yes']);
  const earlier = join(node.folder, 'earlier');
  node.args.push('--archive-retention=1h');
  await node.start({ hasArchive: false });
  await node.insert(1);
  await node.kill();
  cpSync(node.data, earlier, { recursive: true });
  await node.start();
  await node.insert(2);
  await node.untilRestored('1,2');
  await node.kill();

  rmSync(node.data, { recursive: true });
  renameSync(earlier, node.data);
  assert.match((await recover()).stdout, /^main +writes /m);
  await node.start();
  await node.insert(3);
  await node.untilRestored('1,2,3');
});
