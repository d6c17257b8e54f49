// node test/console/screenshot.ts: writes docs/console.png, the picture of the console in
// docs/console.md. It shows a real cluster of three nodes under a light load, and needs Chromium.

import assert from 'node:assert/strict';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';

import { chromium } from 'playwright-core';

import { ROOT } from '../../scripts/root.ts';
import { connect } from '../../src/sdk/remote/index.ts';
import { FaultCluster } from '../fault/cluster.ts';
import { CHROMIUM } from './visitor.ts';

/** The plots begin when the page opens, and get one point a second. */
const LOAD_MS = 20_000;

assert(CHROMIUM !== undefined, 'Install Chromium, or give its path in QUORLITE_CHROMIUM');
await import('../../scripts/build-console.ts');
await using cluster = await FaultCluster.start();
await using db = connect({ nodes: cluster.urls });
await db.execute`CREATE TABLE visit (id INTEGER PRIMARY KEY, time TEXT)`;

await using browser = await chromium.launch({ executablePath: CHROMIUM, args: ['--disable-gpu'] });
const page = await browser.newPage({ viewport: { width: 1200, height: 720 } });
const leader = await cluster.leader();
await page.goto(cluster.url(leader.at));
await page.getByText('3 of 3').waitFor();

const endMs = performance.now() + LOAD_MS;
while (performance.now() < endMs) {
  await db.execute`INSERT INTO visit (time) VALUES (datetime())`;
  await db.get`SELECT max(id) FROM visit`;
  await pause(10);
}
await page.screenshot({ path: join(ROOT, 'docs/console.png') });
