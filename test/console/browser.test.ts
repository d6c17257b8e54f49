// Tier: long

// The tests share one cluster and one browser page, and each depends on the tests before it. The
// nodes are started with `quorlite sidecar`, because the console shows shards only in that mode.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { rmSync } from 'node:fs';
import { get, type IncomingMessage } from 'node:http';
import path from 'node:path';
import { after, before, test } from 'node:test';
import { gzipSync } from 'node:zlib';

import { chromium } from 'playwright-core';

import { until } from '../cluster/nodes.ts';
import { FaultCluster, stableSpecs } from '../fault/cluster.ts';
import { operateApplication } from './application.ts';
import { dismissLoss } from './problems.ts';
import { askAboutUndo, makeMistakes } from './sql.ts';
import { CHROMIUM, Visitor } from './visitor.ts';
import { browseVolume } from './volume.ts';

const BUILD = path.join(import.meta.dirname, '../../dist/console');
const SCRIPT = `CREATE TABLE city (id INTEGER PRIMARY KEY, name TEXT, area REAL, flag BLOB);
CREATE INDEX city_name ON city (name);
INSERT INTO city VALUES (1, 'NULL', 2, NULL), (9007199254740993, '<b>Oslo</b>', 0.5, x'00ff');
SELECT * FROM city;`;

const resources = new AsyncDisposableStack();
let cluster: FaultCluster;
let user: Visitor;
/** The index of the cluster node that serves the console to the browser. */
let own = 0;

before(async () => {
  const start = async (): Promise<void> => {
    cluster = resources.use(
      await FaultCluster.start(async (directory) =>
        (await stableSpecs(directory)).map((spec) => ({
          ...spec,
          command: 'sidecar',
          args: [...spec.args, '--db', `${spec.directory}.db`, '--shards', '2'],
        })),
      ),
    );
    own = cluster.others((await cluster.leader()).at)[0] ?? 0;
  };
  const launch = async (): Promise<void> => {
    if (CHROMIUM === undefined) return;
    const browser = resources.use(
      await chromium.launch({ executablePath: CHROMIUM, args: ['--disable-gpu'] }),
    );
    user = new Visitor(await browser.newPage());
  };
  for (const result of await Promise.allSettled([start(), launch()]))
    if (result.status === 'rejected') throw result.reason;
});
after(() => resources.disposeAsync());

function inBrowser(name: string, body: () => Promise<void>): void {
  test(name, { skip: CHROMIUM === undefined && 'Chromium is not installed' }, async (context) => {
    await body().catch(async (cause: unknown) => {
      context.diagnostic(await user.page.innerText('body'));
      throw cause;
    });
    assert.deepEqual(user.problems.splice(0), []);
  });
}

/** Sends a GET request with exactly the path `target`. (`fetch` would normalize the path.) */
async function head(target: string, headers = {}): Promise<IncomingMessage> {
  const [response] = await once(get(cluster.url(own), { path: target, headers }), 'response');
  return response.resume();
}

async function write(sql: string): Promise<void> {
  const response = await fetch(`${cluster.url(own)}/db/execute?db=shop`, {
    method: 'POST',
    body: sql,
  });
  assert.doesNotMatch(await response.text(), /error/);
}

test('a node says how to build the console, and serves it once it is built', async () => {
  const page = async (): Promise<string> => (await fetch(cluster.url(own))).text();
  rmSync(BUILD, { recursive: true, force: true });
  assert.match(await page(), /npm run build:console/);
  await import('../../scripts/build-console.ts');
  assert.match(await page(), /<script type="module"/);
});

test('a node serves only the console files, and checks Host and Origin', async () => {
  const { headers } = await head('/console/');
  assert.match(String(headers['content-security-policy']), /^default-src 'none'.*ancestors 'none'/);
  assert.equal(headers['content-encoding'], undefined);
  for (const up of ['../../', '..%2f..%2f', '%2e%2e/%2e%2e/', '..\\..\\'])
    assert.equal((await head(`/console/${up}bin/quorlite.js`)).statusCode, 404, up);
  assert.equal((await head('/console')).statusCode, 301);
  assert.equal((await head('/console/', { host: 'evil.example' })).statusCode, 421);
  assert.equal((await head('/console/session', { origin: 'http://evil.example' })).statusCode, 403);
});

inBrowser('the overview and the SQL page each download less than 150 kB', async () => {
  const downloaded = `performance.getEntries().filter((one) => one.initiatorType !== 'fetch')
    .reduce((sum, one) => sum + (one.encodedBodySize ?? 0), 0)`;
  for (const [target, part] of [
    ['/console/#/sql', '.cm-content'],
    ['/', 'canvas'],
  ] as const) {
    await user.page.goto(cluster.url(own) + target);
    await user.page.locator(part).first().waitFor();
    const bytes = await user.page.evaluate<number>(downloaded);
    assert.ok(bytes > 30_000 && bytes < 150_000, `${target}: ${bytes} bytes`);
  }
});

inBrowser('the overview shows the lag of every node, and a digit key opens a page', async () => {
  await user.sees('3 of 3');
  await user.page.locator('[data-label^=Lag]', { hasText: /^0$/ }).nth(2).waitFor();
  await user.page.keyboard.press('5');
  await user.press('New database');
  await user.submit({ Name: 'shop' });
  await user.sees('Created shop.');
});

inBrowser('the editor shows exact values, name completions and query plans', async () => {
  await user.go('sql/shop');
  await user.run(SCRIPT);
  await user.sees('4 statements in');
  assert.deepEqual(await user.cells(), [
    '1',
    'NULL',
    '2.0',
    'NULL',
    '9007199254740993',
    '<b>Oslo</b>',
    '0.5',
    "x'00ff'",
  ]);
  assert.equal(await user.page.locator('td.null').count(), 1);
  await user.shoot('sql');
  await user.run(
    'SELECT * FROM city WHERE name IN (SELECT max(name) FROM city)',
    'Control+Shift+Enter',
  );
  await user.sees('USING INDEX city_name');
  // The editor loads the new names in the background, and offers them only on a keystroke.
  await until('the column name to be offered', async () => {
    await user.run('SELECT city.f', 'l');
    const offered = user.page.getByRole('option', { name: 'flag' }).waitFor({ timeout: 3000 });
    return offered.catch(() => null);
  });
  await user.shoot('plan');
});

inBrowser('the editor marks errors in the text as written, and is right about undo', async () => {
  await user.go('sql/main');
  await user.sees('Results appear here');
  await askAboutUndo(user, `${cluster.url(own)}/databases/main`);
  await user.go('sql/shop');
  await user.sees('SELECT city.f');
  await makeMistakes(user);
});

inBrowser('the editor limits rows, stops at an error, and asks before a DROP', async () => {
  await user.run('WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT i FROM n');
  await user.sees('First 1,000 rows; there are more');
  await user.run('BEGIN; DELETE FROM city WHERE 1; SELECT nope; COMMIT');
  await user.sees('Statement 3 of 4 failed');
  await user.sees('rolled back');
  await user.run('BEGIN; UPDATE city SET area = 3 WHERE id = 1; COMMIT');
  await user.sees('1 row changed');
  assert.equal(await user.page.getByText('rolled back').count(), 0);
  await user.run('DROP TABLE city');
  await user.sees('Run this on shop?');
  await user.sees('can undo this for up to 24 hours');
  await user.shoot('confirm');
  await user.page.keyboard.press('Escape');
  await user.go('schema/shop');
  for (const text of ['CREATE INDEX city_name', /^primary key/]) await user.sees(text);
});

inBrowser('a CSV file is checked, previewed and imported', async () => {
  const rows = Array.from({ length: 120 }, (_, at) => `${at + 1};0${at};Café ${at % 7};${at},5`);
  const csv = `Prices\r\n\r\nid;code;name;price\r\n${rows.join('\r\n')}\r\n`;
  await user.go('data/shop');
  await user.press('Import a file');
  await user.choose('cut.csv', Buffer.from(`${csv}1;"2\r\n`));
  await user.sees('line 124 has a quote');
  await user.choose('prices.csv.gz', gzipSync(Buffer.from(csv, 'latin1')));
  for (const text of ['read as Windows-1252', 'header is on line 3', '120 rows'])
    await user.sees(text);
  await user.shoot('import');
  await user.submit({ 'New table': 'price "list" 1/2' });
  await user.sees('1–50 of 120 rows');
  assert.deepEqual((await user.cells()).slice(0, 4), ['1', '00', 'Café 0', '0.5']);
  await user.shoot('data');
});

inBrowser('the grid pages, sorts and filters, and the export has all matching rows', async () => {
  await user.press('Last');
  await user.sees('101–120 of 120 rows');
  await user.press('Sort by price');
  await user.press('Sort by price');
  await user.page.getByLabel('Search').fill('CAFÉ 3');
  await user.page.getByLabel('Filter id').fill('>100');
  await user.sees('1–3 of 3 rows');
  await user.shoot('filtered');
  assert.deepEqual((await user.exported('csv')).split('\r\n'), [
    '\uFEFFid,code,name,price',
    '116,0115,Café 3,115.5',
    '109,0108,Café 3,108.5',
    '102,0101,Café 3,101.5',
    '',
  ]);
});

inBrowser('rows are added, edited and deleted, but not over the change of another', async () => {
  await write(`CREATE TABLE note (id INTEGER PRIMARY KEY, text TEXT UNIQUE, data BLOB,
    city REFERENCES city DEFAULT 1, size AS (length(text)))`);
  await user.go('schema/shop/note');
  for (const text of [/^unique$/, 'references city, default 1']) await user.sees(text);
  await user.shoot('schema');
  await user.go('data/shop/note');
  await user.press('Add row');
  await user.submit({ id: '9223372036854775808', text: '=1+1', data: '00ff' });
  await user.sees('not an integer of up to 64 bits');
  await user.shoot('new-row');
  await user.submit({ id: '9223372036854775807' });
  await user.sees('1–1 of 1 row');
  assert.deepEqual(await user.cells(), ['9223372036854775807', '=1+1', "x'00ff'", '1', '4']);
  assert.match(await user.exported('csv'), /\n9223372036854775807,"'=1\+1",x'00ff',1,4\r\n$/);
  assert.match(await user.exported('json'), /^\[\n{"id":9223372036854775807,"text":"=1\+1",/);

  await user.page.locator('.grid td[title]').first().focus();
  await user.page.keyboard.press('ArrowRight');
  await user.page.keyboard.press('Enter');
  await user.page.locator('textarea:focus').fill('<b>mine</b>');
  await write('UPDATE note SET data = NULL');
  await user.page.keyboard.press('Enter');
  await user.sees('Somebody else has changed this row: data is now NULL');
  await user.shoot('row');
  await user.press('Save');
  await user.page.locator('.grid td', { hasText: 'mine' }).waitFor();
  assert.deepEqual(await user.cells(), ['9223372036854775807', '<b>mine</b>', 'NULL', '1', '11']);

  await write("UPDATE note SET text = 'theirs'");
  for (const outcome of ['Nothing was deleted', 'Deleted 1 row']) {
    await user.page.getByLabel('Select this page').check();
    await user.press('Delete 1 row');
    await user.press('Delete');
    await user.sees(outcome);
    await user.page.keyboard.press('Escape');
    await user.sees(outcome.startsWith('Nothing') ? 'theirs' : 'No rows');
  }
});

inBrowser('the history survives a reload, and a long result is exported whole', async () => {
  await user.go('sql/shop');
  await user.page.reload();
  await user.sees('DROP TABLE city');
  await user.run('WITH n(i) AS (SELECT 1 UNION SELECT i + 1 FROM n LIMIT 2500) SELECT i FROM n');
  assert.equal((await user.exported('jsonl')).split('\n').at(-2), '{"i":2500}');
  await user.press('History');
  await user.shoot('history');
  await user.submit({ Search: 'nope' });
  await user.page.locator('.cm-content', { hasText: 'SELECT nope' }).waitFor();
});

inBrowser('the Changes page shows exact values and catches up after a pause', async () => {
  await user.go('changes/shop');
  await user.press('Record changes');
  await user.sees(/^Live$/);
  await write("UPDATE city SET name = 'Oslo' WHERE id > 1");
  await user.sees('9007199254740993');
  await user.press('Pause');
  await user.sees('Paused');
  await write("INSERT INTO city VALUES (2, 'Bergen', 465.3, NULL)");
  await user.press('Resume');
  await user.sees('Bergen');
  assert.equal(await user.page.locator('tbody tr').count(), 2);
  await user.shoot('changes');
});

inBrowser('a database is backed up, loaded into a chain, forked and dropped', async () => {
  await user.go('databases');
  await user.press('Back up', user.row('shop'));
  const [download] = await Promise.all([
    user.page.waitForEvent('download'),
    user.press('Download'),
  ]);
  await user.press('New database');
  await user.page.getByLabel('Replication').selectOption('chain');
  await user.submit({ Name: 'bücher' });
  await user.sees('Created bücher.');
  await user.press('Load', user.row('bücher'));
  await user.page.getByLabel('File').setInputFiles(await download.path());
  await user.submit({ 'to confirm': 'bücher' });
  await user.sees(/^Loaded/);
  await user.press('Fork', user.row('shop'));
  await user.submit({ Name: 'staging' });
  await user.sees('Forked shop');
  await user.shoot('databases');
  await user.press('Drop', user.row('staging'));
  await user.submit({ 'to confirm': 'stagin' });
  assert.equal(await user.page.locator('dialog input:invalid').count(), 1);
  await user.submit({ 'to confirm': 'staging' });
  await user.press('Bring back');
  await user.press('Restore');
  await user.sees('Restored staging');
  await user.press('History', user.row('shop'));
  await user.page.getByRole('button', { name: 'Just before' }).first().click();
  await user.shoot('history');
  await user.submit({ 'Name of a fork': 'earlier' });
  await user.sees('Forked an earlier state of shop');
  // A button keeps the focus, and its database, when another client adds a row above it.
  await user.row('staging').getByRole('button', { name: 'Drop' }).focus();
  await fetch(`${cluster.url(own)}/databases/another`, { method: 'PUT' });
  await user.row('another').waitFor();
  await user.page.keyboard.press('Enter');
  assert.equal(await user.page.locator('dialog h2').innerText(), 'Drop staging?');
  await user.submit({ 'to confirm': 'staging' });
  await user.sees('Kept until');
  await user.shoot('dropped');
  await user.go('data/bücher');
  await user.sees('Bergen');
  await user.go('replication');
  await user.sees(/^n\dtail$/);
  await user.row('shard-2').getByText(/^n\d$/).first().waitFor();
  await user.shoot('replication');
  await user.go('overview');
  await user.sees('99th percentile');
  await user.shoot('overview');
});

inBrowser('databases have pages, and one beyond the first page can be used', async () => {
  const urls = Array.from({ length: 100 }, (_, at) => `${cluster.url(own)}/databases/a${100 + at}`);
  for (const url of urls) await fetch(url, { method: 'PUT' });
  await user.go('databases');
  await user.row('a199').waitFor();
  await user.press('Next');
  await user.row('shop').waitFor();
  assert.equal(await user.row('a199').count(), 0);
  await user.page.getByLabel('Filter').fill('a15');
  await user.sees('10 databases');
  await user.go('data/a100');
  // The list becomes a text field when the console next polls the node.
  await user.page.locator('input[name=db]').fill('shop');
  await user.page.keyboard.press('Enter');
  await user.sees('Bergen');
  await user.go('replication');
  await user.sees(/^n\dtail$/);
  for (const url of urls.slice(0, 20)) await fetch(url, { method: 'DELETE' });
});

inBrowser('users sign in, and see what their rights allow', async () => {
  await user.go('users');
  await user.press('New user');
  await user.submit({ Name: 'root', Password: 'sécret' });
  await user.sees('Use a token instead');
  await user.submit({ User: 'root', Password: 'wrong' });
  await user.sees('wrong password');
  await user.shoot('sign-in');
  await user.submit({ Password: 'sécret' });
  await user.press('New user');
  await user.page.locator('select').selectOption('shop');
  await user.page.getByLabel('Table').fill('city');
  await user.press('Add rights');
  await user.page.getByLabel('execute').last().check();
  await user.shoot('user-form');
  await user.submit({ Name: 'ann' });
  await user.sees('execute, query on shop.city');
  await user.press('Edit', user.row('ann'));
  await user.page.getByLabel('execute').last().uncheck();
  await user.press('Save');
  await user.sees(/^query on shop.city/);
  await user.press('New token', user.row('ann'));
  await user.submit({ Name: 'laptop' });
  const token = await user.page.getByLabel('Token', { exact: true }).inputValue();
  await user.press('Close');
  await user.shoot('users');
  const stored = await user.page.evaluate(
    'JSON.stringify([localStorage, Object.keys(sessionStorage), document.cookie])',
  );
  assert.equal(stored, '[{"theme":"auto"},["sql:"],""]');
  const anonymous = await (await fetch(`${cluster.url(own)}/console/session`)).json();
  assert.deepEqual(anonymous, { asksUsers: true, permissions: [], databases: [] });
  assert.ok((await head('/console/nodes')).headers['www-authenticate']);

  await user.press('Sign out root');
  await user.press('Use a token instead');
  await user.submit({ Token: token });
  await user.sees('It needs the permission users');
  await user.shoot('no-access');
  await user.go('schema');
  await user.sees('for the whole database');
  await user.go('sql');
  await user.page.locator('.cm-content').waitFor();
  assert.deepEqual(await user.page.locator('option').allTextContents(), ['shop']);
  await user.run('SELECT name FROM city');
  await user.sees('Bergen');
  await user.run('DELETE FROM city WHERE id = 1');
  await user.sees('no right to change it');
  await user.press('Sign out');
  await user.submit({ User: 'root', Password: 'sécret' });
  await user.sees('Sign out root');
});

inBrowser('the console shows that another node was killed, and still writes', async () => {
  await user.go('overview');
  const leader = user.page.locator('.stat', { hasText: 'Leader' }).getByText(/^n\d$/);
  const id = await leader.innerText();
  // Kill the leader, or another node if the leader is the node that serves the page.
  const others = cluster.others(own);
  const victim = others.find((at) => cluster.node(at).spec.id === id) ?? Math.min(...others);
  await cluster.kill(victim);
  await user.sees('2 of 3');
  await user.sees(/The loss of n\d or n\d would stop/);
  await user.row(cluster.node(victim).spec.id).getByText('Unreachable').waitFor();
  await user.shoot('node-down');
  await user.go('sql/shop');
  await user.run("INSERT INTO city (name) VALUES ('Moss')");
  await user.sees('1 row changed');
});

inBrowser('the console reports an unknown write outcome when its node is killed', async () => {
  cluster.signal(own, 'SIGSTOP');
  await user.run("INSERT INTO city (name) VALUES ('Alta')");
  await user.sees('Running…');
  await cluster.kill(own);
  await user.sees('Outcome unknown');
  await user.sees('Open the console of');
  await user.shoot('node-gone');
  cluster.node(own).start();
  await user.page.getByText('connection to this node is lost').waitFor({ state: 'detached' });
});

inBrowser('the overview shows the problems of another node, and dismisses a loss', () =>
  dismissLoss(user),
);

inBrowser('the page of an application shows, moves, stops and starts it', () =>
  operateApplication(user),
);

inBrowser('a volume is browsed and restored, and no page offers what is refused', () =>
  browseVolume(user),
);
