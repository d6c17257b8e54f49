// Tier: service

/** Builds the manual's site, and reads it in Chromium. */

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, after, test } from 'node:test';

import { type Page, chromium } from 'playwright-core';

import { FORWARDS } from '../../scripts/moved-pages.ts';
import { ROOT } from '../../scripts/root.ts';
import { collectSources } from '../../scripts/site/pages.ts';
import { serveSite } from '../../scripts/site/serve.ts';
import { CHROMIUM } from '../console/visitor.ts';

/** CI builds the site for the root of a host, so this test takes the other case. */
const BASE = '/manual/';
const OUTPUT = join(ROOT, 'site/dist/html');
const SCREENSHOTS = process.env['QUORLITE_SCREENSHOTS'];
const DESKTOP_PX = 1400;
const PHONE_PX = 375;

const QUESTIONS = [
  ['undo a mistake', 'docs/guide/undo-on-a-volume.html#undo-a-mistake-on-a-volume'],
  ['replace a machine', 'docs/guide/machines.html#replace-a-machine'],
  ['disk full', 'docs/guide/disk-full.html#disk-full-get-writes-going-again'],
  ['database is locked', 'docs/guide/troubleshooting.html#database-is-locked'],
  ['restore', 'docs/guide/archive.html#restore-a-cluster'],
  ['restore a cluster', 'docs/guide/archive.html#restore-a-cluster'],
] as const;

assert(CHROMIUM !== undefined, 'This test needs Chromium: apt-get install chromium');
execFileSync(process.execPath, [join(ROOT, 'scripts/build-site.ts'), '--base', BASE]);
const { pages } = collectSources(ROOT);
const server = await serveSite(OUTPUT, BASE, 0);
const home = server.resolvedUrls?.local[0] ?? assert.fail('The server has no address');
const browser = await chromium.launch({ executablePath: CHROMIUM });
after(() => Promise.all([browser.close(), server.close()]));

for (const widthPx of [DESKTOP_PX, PHONE_PX]) {
  test(`the first five results of a search have the answer, at ${widthPx} px`, async (t) => {
    const page = await visit(t, '', widthPx);
    for (const [question, answer] of QUESTIONS) {
      const results = (await search(page, `how to ${question}`)).slice(0, 5);
      await takeScreenshot(page, `search ${question} ${widthPx}`);
      assert(results.includes(BASE + answer), `${question}: ${results.join(' ')}`);
      await page.locator(`a.result[href="${BASE + answer}"]`).click();
      await page.locator(new URL(answer, home).hash).waitFor();
      await takeScreenshot(page, `page ${question} ${widthPx}`);
      assert.equal(await page.evaluate('document.documentElement.scrollWidth'), widthPx);
    }
  });
}

test('the menu has each page of docs/, and works on a phone', async (t) => {
  const page = await visit(t, 'docs/', PHONE_PX);
  const links = await linksOf(page, '.VPSidebar a');
  const missing = [...pages.keys()]
    .filter((path) => path.startsWith('docs/'))
    .filter((path) => !links.includes(BASE + htmlPathOf(path)));
  assert.deepEqual(missing, ['docs/index.md']);
  await page.getByRole('button', { name: 'Menu', exact: true }).click();
  await takeScreenshot(page, 'menu');
  await page.locator('.VPSidebar').getByRole('link', { name: 'Getting started' }).click();
  await page.locator('h1#getting-started').waitFor();
});

test('a page that has moved forwards, and the search leaves it out', async (t) => {
  const page = await visit(t, '', DESKTOP_PX);
  const results = await search(page, 'This page has moved');
  for (const path of FORWARDS.keys())
    assert(!results.some((link) => link.startsWith(BASE + htmlPathOf(path))), path);
  for (const [from, to] of [
    ['#gone', '#renew-the-certificates'],
    ['#change-the-cluster-secret', '#change-the-cluster-secret'],
  ]) {
    await page.goto(`${home}docs/rotation.html${from}`, { waitUntil: 'commit' });
    await page.waitForURL(`${home}docs/guide/users.html${to}`, { waitUntil: 'networkidle' });
  }
  await page.goto(`${home}docs/protect/volumes.html#limits`, { waitUntil: 'commit' });
  await page.waitForURL(`${home}docs/reference/volume-data.html#limits`, {
    waitUntil: 'networkidle',
  });
});

test('a link that leaves docs/ shows the folder or the file', async (t) => {
  const page = await visit(t, 'docs/reference/deploy.html', DESKTOP_PX);
  await page.getByRole('link', { name: 'deploy/', exact: true }).click();
  await page.getByRole('link', { name: 'prometheus/alerts.yaml' }).click();
  await page.getByRole('heading', { name: 'deploy/prometheus/alerts.yaml' }).waitFor();
  const file = readFileSync(join(ROOT, 'deploy/prometheus/alerts.yaml'), 'utf8');
  assert.equal(await page.locator('main pre').textContent(), file.trimEnd());
});

test('each released anchor of GitHub exists on the site', () => {
  const released = readFileSync(join(ROOT, 'test/docs/released-links.txt'), 'utf8');
  for (const line of released.trim().split('\n')) {
    const [path = '', ...anchors] = line.split(' ');
    if (FORWARDS.has(path)) continue;
    const html = readFileSync(join(OUTPUT, htmlPathOf(path)), 'utf8');
    for (const anchor of anchors) assert(html.includes(` id="${anchor}"`), `${path}#${anchor}`);
  }
});

/** Opens a page. The test fails after an error there, or a request that would leave the site. */
async function visit(t: TestContext, path: string, widthPx: number): Promise<Page> {
  const page = await browser.newPage({ viewport: { width: widthPx, height: 800 } });
  const problems: string[] = [];
  page.on('pageerror', ({ message }) => problems.push(message));
  page.on('console', (message) => {
    if (message.type() === 'error') problems.push(`${message.text()} ${message.location().url}`);
  });
  await page.route(
    ({ href }) => !href.startsWith(home),
    (route) => {
      problems.push(route.request().url());
      return route.abort();
    },
  );
  t.after(async () => {
    await page.close();
    assert.deepEqual(problems, []);
  });
  await page.goto(home + path);
  // Buttons work only once Vue has taken the page over.
  await page.waitForFunction('document.querySelector("#app").__vue_app__ !== undefined');
  return page;
}

async function search(page: Page, text: string): Promise<string[]> {
  await page.getByRole('button', { name: 'Search' }).click();
  await page.locator('#localsearch-input').fill(text);
  await page.locator('a.result').first().waitFor();
  return linksOf(page, 'a.result');
}

function linksOf(page: Page, selector: string): Promise<string[]> {
  return page.evaluate(
    `[...document.querySelectorAll('${selector}')].map((link) => link.getAttribute('href'))`,
  );
}

function htmlPathOf(path: string): string {
  return path.replace('README.md', 'index.md').replace(/\.md$/, '.html');
}

async function takeScreenshot(page: Page, name: string): Promise<void> {
  if (SCREENSHOTS === undefined) return;
  const path = join(SCREENSHOTS, `site-${name.replaceAll(' ', '-')}.png`);
  await page.screenshot({ path, animations: 'disabled' });
}
