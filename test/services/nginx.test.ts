// Tier: service

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { readFile, writeFile } from 'node:fs/promises';
import { test } from 'node:test';

import { chromium } from 'playwright-core';

import { findFreePorts } from '../../src/base/net/free-ports.ts';
import { connect } from '../../src/sdk/remote/index.ts';
import { until } from '../cluster/nodes.ts';
import { CHROMIUM } from '../console/visitor.ts';
import { FaultCluster } from '../fault/cluster.ts';
import { needProgram } from './programs.ts';

needProgram('nginx', 'apt-get install nginx-light');
needProgram(CHROMIUM ?? 'chromium', 'apt-get install chromium');

const PAGE = `<script>
  var [rows, errors] = [[], 0];
  var source = new EventSource('/db/changes');
  source.onmessage = ({ data }) => rows.push(JSON.parse(data).changes[0].after.id);
  source.onerror = () => errors++;
</script>`;

test("an EventSource behind the manual's nginx misses nothing across restarts", async (t) => {
  await using cluster = await FaultCluster.start();
  await using db = connect({ nodes: cluster.urls, timeoutMs: 60_000 });
  await db.execute('CREATE TABLE t (id INTEGER PRIMARY KEY)');
  await db.databases.configure('main', { changes: true });
  const { directory } = cluster;
  const [port] = await findFreePorts(1);
  const path = new URL('../../docs/reference/change-streams.md', import.meta.url);
  const manual = await readFile(path, 'utf8');
  const block = /```nginx\n(.*?)```/s.exec(manual)?.[1] ?? assert.fail('no block for nginx');
  await writeFile(`${directory}/index.html`, PAGE);
  await writeFile(
    `${directory}/nginx.conf`,
    `daemon off; master_process off; pid nginx.pid; events {}
    http { access_log off; server { listen 127.0.0.1:${port}; root ${directory};
      ${block.replace('http://127.0.0.1:4001', cluster.url(0))} } }`,
  );
  const nginx = spawn('nginx', ['-p', directory, '-c', 'nginx.conf', '-e', 'error.log']);
  t.after(() => nginx.kill());
  const url = `http://127.0.0.1:${port}/`;
  await until('nginx', () => fetch(url).catch(() => null));
  await using browser = await chromium.launch({ executablePath: CHROMIUM ?? '' });
  const page = await browser.newPage();
  const answers: string[] = [];
  page.on('response', (one) => answers.push(one.headers()['x-quorlite-error'] ?? ''));
  await page.goto(url);
  await page.waitForFunction('source.readyState === EventSource.OPEN');
  let count = 0;
  const insert = async (): Promise<void> => {
    for (const end = count + 20; count < end; count++)
      await db.execute('INSERT INTO t DEFAULT VALUES');
  };
  for (const signal of ['SIGKILL', 'SIGTERM'] as const) {
    await insert();
    await page.evaluate('errors = 0');
    const exits = cluster.exits.length;
    cluster.signal(0, signal);
    await until('the exit', () => cluster.exits.length > exits || null);
    await insert();
    // The second error is a reconnect that only nginx has answered.
    await page.waitForFunction('errors >= 2');
    // Without the other nodes, the restarted node is not ready for a while.
    await cluster.kill(1, 2);
    cluster.node(0).start();
    await until('the node to listen', () => fetch(`${cluster.url(0)}/healthz`).catch(() => null));
    const seen = answers.length;
    await until('a reconnect', () => answers.length > seen || null);
    await cluster.restart(1, 2);
    await insert();
    await page.waitForFunction(`rows.length >= ${count}`, null, { timeout: 60_000 });
  }
  t.diagnostic(
    `${answers.length} responses; errors of the node: ${answers.filter(Boolean).join()}`,
  );
  assert.deepEqual(
    await page.evaluate('rows'),
    Array.from({ length: count }, (_, at) => at + 1),
  );
});
