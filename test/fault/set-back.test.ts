// Tier: long

import assert from 'node:assert/strict';
import { cpSync, mkdtempDisposableSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';

import { runProgram } from '../cluster/program.ts';
import { ArchivedNode } from './archived-node.ts';

test('a node that was set back under its archive refuses writes until its recovery', async () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'quorlite-set-back-'));
  await using node = new ArchivedNode(`file://${folder.path}`);
  const image = join(node.folder, 'image');
  node.args.push('--archive-retention=1h');
  for (const rows of ['1', '1,2']) {
    await node.start();
    await node.insert(Number(rows.at(-1)));
    await node.untilRestored(rows);
    await node.kill();
    if (rows === '1') cpSync(node.data, image, { recursive: true });
  }
  rmSync(node.data, { recursive: true });
  cpSync(image, node.data, { recursive: true });

  await node.start();
  await assert.rejects(node.insert(-2), /has writes that this cluster lacks.*quorlite recover/);
  assert.match(await node.post('/db/request?level=strong', ['SELECT a FROM t']), /\[\[1\]\]/);
  assert.match((await node.doctor()).stdout, /Writes are refused/);
  await node.kill();

  assert.equal((await runProgram(['recover', '--data', node.data, '--yes'])).code, 0);
  await node.start();
  await node.insert(3);
  await node.untilRestored('1,2,3');
});
