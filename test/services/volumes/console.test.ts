// Tier: service
// Alone: it empties `dist/console` for each build, and measures times.

// With QUORLITE_PICTURES=docs/images, the first test also renews the pictures of the manual.

import assert from 'node:assert/strict';
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';

import { chromium } from 'playwright-core';

import { until } from '../../cluster/nodes.ts';
import { Machines } from '../../cluster/run/machines.ts';
import { CHROMIUM, Visitor } from '../../console/visitor.ts';
import { run } from '../../fault/isolated.ts';
import { createVolumeFrom, volumeCommand } from '../../volume/attached-machines.ts';
import { processTests, sh } from '../../volume/volume-test.ts';
import { contentOf, EMAIL, formOf, HttpApi, installed, PASSWORD } from './application.ts';

const PICTURES = process.env['QUORLITE_PICTURES'];
const PROGRAM = `${installed('pocketbase', 'pocketbase')} --dev=false --automigrate=false`;
const COMMAND = `[ -e pb_data/data.db ] ||
    ${PROGRAM} --dir pb_data superuser create ${EMAIL} ${PASSWORD}
  exec ${PROGRAM} --dir pb_data serve --http 127.0.0.1:$PORT`;
const NOTES = '/api/collections/notes/records';
const WAIT_MS = 120_000;

assert.ok(CHROMIUM, 'Install Chromium, or give its path in QUORLITE_CHROMIUM');
assert.ok(
  existsSync(installed('pocketbase', 'installed')),
  'This test needs PocketBase: test/services/volumes/install pocketbase',
);

const test = processTests(import.meta.filename);
const api = new HttpApi();

async function visit(url: string, use: (user: Visitor) => Promise<void>): Promise<void> {
  await import('../../../scripts/build-console.ts');
  await using browser = await chromium.launch({
    executablePath: CHROMIUM,
    args: ['--disable-gpu'],
  });
  const user = new Visitor(await browser.newPage());
  user.page.setDefaultTimeout(WAIT_MS / 2);
  await user.page.goto(url);
  await use(user).catch(async (cause: unknown) => {
    throw new Error(await user.page.innerText('body'), { cause });
  });
  assert.deepEqual(user.problems, []);
}

async function picture(user: Visitor, name: string, height: number): Promise<void> {
  await user.shoot(name);
  if (PICTURES === undefined) return;
  await user.page.setViewportSize({ width: 1300, height });
  await user.page.keyboard.press('Escape');
  await user.page.screenshot({ path: `${PICTURES}/${name}.png` });
}

/** Waits until PocketBase gives this status for a path, and returns its address. */
function serving(machines: Machines, path: string, status: number): Promise<string> {
  const look = async (): Promise<string | null> => {
    await delay(200);
    for (const at of [0, 1, 2]) {
      const url = `http://127.0.0.1:${machines.applicationPort(at)}`;
      const response = await fetch(url + path, { headers: api.headers }).catch(() => null);
      if (response?.status === status) return url;
    }
    return null;
  };
  return until(`${status} for ${path}`, look, WAIT_MS);
}

test('the console brings back a deleted PocketBase record with its upload', async () => {
  await using machines = await Machines.make(3);
  const flags = ['--volume', 'pb_data', '--archive', 'file:///mnt/archive'];
  run('mount', '-t', 'tmpfs', 'none', '/mnt');
  mkdirSync('/mnt/archive');
  for (const at of [0, 1, 2]) machines.start(at, flags, ['sh', '-ec', COMMAND]);
  const url = await serving(machines, '/api/health', 200);
  const login = `${url}/api/collections/_superusers/auth-with-password`;
  const { token } = await api.json('POST', login, { identity: EMAIL, password: PASSWORD });
  api.headers.authorization = token;
  const fields = ['text', 'file'].map((type) => ({ name: type, type }));
  await api.send('POST', `${url}/api/collections`, { name: 'notes', fields });
  const { id, file } = await api.json('POST', url + NOTES, formOf('file', 'contract'));
  for (let at = 0; at < 80; at++) {
    await api.send('POST', url + NOTES, at % 6 === 0 ? formOf('file', `scan${at}`) : { text: 'a' });
    await delay((at * at * 37) % 300);
  }

  const standby = [0, 1, 2].find((at) => !url.endsWith(`:${machines.applicationPort(at)}`));
  await visit(machines.url(standby), async (user) => {
    const { page } = user;
    for (const text of ['checks passed', /^serving$/, /^current$/])
      await page.getByText(text).waitFor();
    await picture(user, 'console', 550);
    await api.send('DELETE', `${url}${NOTES}/${id}`);
    // PocketBase deletes the upload after its answer.
    const storage = `find */pb_data/ -name ${id}`;
    await until(
      'the deletion',
      async () => (await sh(machines.root, `${storage} || true`)) === '' || null,
    );
    await user.follow('pb_data');

    // From the last bar, go back until the commit and the deletion of the file are both ahead.
    await page.locator('.lane.files i').last().click();
    const upload = user.row(file).filter({ hasText: 'deleted', hasNotText: '.attrs' });
    for (;;) {
      const moment = await page
        .locator('[role=slider]:not([aria-valuetext=Now])')
        .getAttribute('aria-valuetext');
      await user.sees(`Files at ${moment}`);
      await user.sees(/^Size then$|^Nothing has changed/);
      if ((await upload.isVisible()) && (await user.row('data.db').isVisible())) break;
      await page.keyboard.press('ArrowLeft');
      await page.getByText(`Files at ${moment}`).waitFor({ state: 'detached' });
    }
    await picture(user, 'console-volume', 790);
    assert.ok(contentOf('contract').equals(await user.downloaded('Download as it was', upload)));
    await user.press('Zoom in');
    await page.getByText(/^Files at/).click();
    await user.row('storage/').waitFor();
    await user.shoot('volume-files');

    await user.press('Restore to this moment');
    await user.shoot('volume-restore');
    await user.submit({ 'to confirm': 'pb_data' });
    await user.sees('Restored pb_data');
    const restored = await serving(machines, `${NOTES}/${id}`, 200);
    await api.serves(`/api/files/notes/${id}/${file}`, 'contract')(restored);

    await user.press('Undo the restore');
    await user.submit({ 'to confirm': 'pb_data' });
    await user.sees('Undid the restore');
    const undone = await serving(machines, `${NOTES}/${id}`, 404);
    assert.equal((await api.json('GET', undone + NOTES)).totalItems, 80);
    assert.equal(await sh(machines.root, storage), '');
    await user.shoot('volume-undone');
  });
});

test('a directory of 100,000 files is listed, searched and compared in pages', async () => {
  await using machines = await Machines.make(1);
  machines.start(0, [], null);
  run('mount', '-t', 'tmpfs', 'none', '/mnt');
  mkdirSync('/mnt/uploads');
  for (let at = 100_000; at < 200_000; at++) writeFileSync(`/mnt/uploads/f${at}`, String(at));
  await createVolumeFrom(machines, 'big', '/mnt');
  const at = new Date().toISOString();
  await using mount = volumeCommand(machines, 0, 'mount big m -- rm m/uploads/f199990'.split(' '));
  assert.equal((await mount.ended()).code, 0, mount.stderr);

  await visit(`${machines.url(0)}/console/#/volumes&volume=big`, async (user) => {
    const tookMs: Record<string, number> = {};
    const step = async (name: string, act: () => Promise<void>, text: string): Promise<void> => {
      const sinceMs = performance.now();
      await act();
      await user.sees(text);
      tookMs[name] = Math.round(performance.now() - sinceMs);
      assert.ok((await user.page.locator('tbody tr').count()) <= 100);
    };
    await user.sees('uploads/');
    await step('open', () => user.follow('uploads/'), 'f100099');
    await step('next page', () => user.press('Next'), 'f100199');
    await step('moment', () => user.go(`volumes&volume=big&path=uploads&at=${at}`), 'f100099');
    await step('next page then', () => user.press('Next'), 'f100199');
    await step('search', () => user.page.getByLabel('Name begins with').fill('f19999'), 'f199990');
    await step('changes', () => user.follow('Changed since'), 'deleted');
    assert.equal(await user.page.locator('tbody tr').count(), 1);
    assert.equal(
      String(await user.downloaded('Download as it was', user.row('f199990'))),
      '199990',
    );
    writeFileSync(installed('pocketbase', 'console-ms.json'), JSON.stringify(tookMs));
  });
});
