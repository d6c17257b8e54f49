// Tier: long

/** Tests `recover` on a node that was set back, and has then written without its archive. */

import assert from 'node:assert/strict';
import { hash } from 'node:crypto';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';

import type { PlanLine } from '../../src/node/recovery/plan-lines.ts';
import { type Ended, runProgram } from '../cluster/program.ts';
import { ArchivedNode } from './archived-node.ts';

/** The node's log is the longer and the later one. */
const PASTS = { archive: '1,2', node: '1,11,12,13' };

test('recover lets the operator choose one of two pasts, and keeps the other', async (t) => {
  using folder = fs.mkdtempDisposableSync(join(tmpdir(), 'quorlite-two-pasts-'));
  const archive = join(folder.path, 'archive');
  fs.mkdirSync(archive);
  await using node = new ArchivedNode(`file://${archive}`);
  node.args.push('--archive-retention=1h');
  await makeTwoPasts(node);
  const saved = { data: join(folder.path, 'saved-data'), archive: join(folder.path, 'saved') };
  replace(saved.data, node.data);
  replace(saved.archive, archive);
  const recover = (...flags: string[]): Promise<Ended> =>
    runProgram(['recover', '--data', node.data, ...flags]);

  await t.test('a dry run and a refusal change no file', async () => {
    const before = [contentOf(node.data), contentOf(archive)];
    const refused = await recover('--yes');
    assert.notEqual(refused.code, 0);
    assert.match(refused.stdout, /^database main +undecided +- +the node's data until 20/m);
    assert.match(refused.stderr, /diverged in main\..*--prefer node or --prefer archive/);
    const misspelt = await recover('--yes', '--prefer', 'node,mian=archive');
    assert.match(misspelt.stderr, /--prefer names "mian"/);
    const shown = await recover('--dry-run', '--yes', '--prefer', 'archive');
    assert.match(shown.stdout, /^database main +from archive .*kept as main-other-past$/m);
    assert.deepEqual([contentOf(node.data), contentOf(archive)], before);
  });

  for (const [prefer, outcome, taken, other] of [
    ['archive', 'from archive', PASTS.archive, PASTS.node],
    ['main=node', 'continues', PASTS.node, PASTS.archive],
  ] as const)
    await t.test(`--prefer ${prefer} keeps the other past readable`, async () => {
      await node.kill();
      replace(node.data, saved.data);
      replace(archive, saved.archive);
      const { code, stdout, stderr } = await recover('--yes', '--json', '--prefer', prefer);
      assert.equal(code, 0, stderr);
      const { plan } = JSON.parse(stdout) as { readonly plan: readonly PlanLine[] };
      assert.deepEqual(
        plan.map((line) => [line.name, line.outcome]),
        [['main', outcome]],
      );
      await node.start();
      assert.equal(await rowsOf(node, 'main'), taken);
      assert.equal(await rowsOf(node, 'main-other-past'), other);
      await node.insert(20);
      await node.untilRestored(`${taken},20`);
      await node.untilRestored(other, '--db', 'main-other-past');
    });
});

async function makeTwoPasts(node: ArchivedNode): Promise<void> {
  const image = join(node.folder, 'image');
  for (const rows of ['1', PASTS.archive]) {
    await node.start();
    await node.insert(Number(rows.at(-1)));
    await node.untilRestored(rows);
    await node.kill();
    if (rows === '1') replace(image, node.data);
  }
  replace(node.data, image);
  await node.start({ hasArchive: false });
  for (const value of [11, 12, 13]) await node.insert(value);
  await node.kill();
}

function replace(folder: string, source: string): void {
  fs.rmSync(folder, { recursive: true, force: true });
  fs.cpSync(source, folder, { recursive: true, filter: (path) => !fs.statSync(path).isSocket() });
}

/** Returns each name in a folder except `lock`, with the hash of its content if it is a file. */
function contentOf(folder: string): string[] {
  const names = fs.readdirSync(folder, { recursive: true, encoding: 'utf8' }).sort();
  return names
    .filter((name) => name !== 'lock')
    .map((name) => {
      const path = join(folder, name);
      return fs.statSync(path).isFile() ? `${name} ${hash('sha256', fs.readFileSync(path))}` : name;
    });
}

async function rowsOf(node: ArchivedNode, name: string): Promise<unknown> {
  const path = `/db/request?level=strong&db=${name}`;
  const text = await node.post(path, ['SELECT group_concat(a) FROM t']);
  const { results } = JSON.parse(text) as { results: { values: unknown[][] }[] };
  return results[0]?.values[0]?.[0];
}
