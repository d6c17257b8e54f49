// Tier: service

/** Runs `examples/replica` in Chromium. */

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';

import { chromium } from 'playwright-core';

import { connect } from '../../src/sdk/remote/index.ts';
import { until } from '../cluster/nodes.ts';
import { CHROMIUM } from '../console/visitor.ts';
import { FaultCluster, loopbackSpecs, STABLE_LEADER } from '../fault/cluster.ts';

const EXAMPLE = join(import.meta.dirname, '../../examples/replica');

test('the page works while its node is down, also after a reload, and catches up', async () => {
  assert(CHROMIUM !== undefined, 'This test needs Chromium: apt-get install chromium');
  assert(existsSync(join(EXAMPLE, 'node_modules')), 'Run npm install --prefix examples/replica');
  await using resources = new AsyncDisposableStack();
  const server = spawn(process.execPath, [join(EXAMPLE, 'serve.mjs'), '0']);
  resources.defer(() => void server.kill());
  const origin = String(await once(server.stdout, 'data')).trim();
  const args = [...STABLE_LEADER, '--http-allow-origin', origin];
  const cluster = resources.use(await FaultCluster.start((folder) => loopbackSpecs(folder, args)));
  const db = resources.use(connect({ nodes: cluster.urls.slice(1) }));
  await db.execute('CREATE TABLE note (id TEXT PRIMARY KEY, time INTEGER, text TEXT)');
  await db.execute("INSERT INTO note VALUES ('a', 1, '<b>first</b>')");

  const browser = resources.use(await chromium.launch({ executablePath: CHROMIUM }));
  const page = await browser.newPage();
  page.setDefaultTimeout(60_000);
  const sees = (text: string): Promise<void> => page.getByText(text).waitFor();
  await page.goto(`${origin}/?node=${cluster.url(0)}`);
  await sees('<b>first</b>');
  await db.execute("INSERT INTO note VALUES ('b', 2, 'pushed by the node')");
  await sees('pushed by the node');

  await cluster.kill(0);
  await sees('Offline');
  await page.getByLabel('Note').fill('written offline');
  await page.getByRole('button').click();
  await sees('written offline');
  await db.execute("INSERT INTO note VALUES ('c', 3, 'written meanwhile')");
  await page.reload();
  await sees('written offline');

  await cluster.restart(0);
  await sees('written meanwhile');
  const all = ['<b>first</b>', 'pushed by the node', 'written meanwhile', 'written offline'];
  const stored = await until('the offline note', async () => {
    const notes = await db.query<{ text: string }>('SELECT text FROM note ORDER BY time');
    return notes.length < all.length ? null : notes.map(({ text }) => text);
  });
  assert.deepEqual(stored, all);
  assert.deepEqual(await page.getByRole('listitem').allTextContents(), all);
});
