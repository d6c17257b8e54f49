// Tier: long

import assert from 'node:assert/strict';
import { readdirSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';

import { address, Site } from '../releases/site.ts';

const WARNING = /Warning: The database main is empty, but there is data in: visits\. .*--db/;

/** Starts a node with the empty databases `main`, `unused` and `visits`. */
async function start(site: Site, ...more: string[]): Promise<void> {
  site.start(['serve', '--http', address(1), '--peer', address(2), ...more]);
  await site.ready(1);
  for (const name of ['unused', 'visits']) await site.json(1, `PUT /databases/${name}`, {});
}

test('backup and verify name their database, and warn if the data is in another', async () => {
  await using site = await Site.create();
  await start(site);
  const run = (line: string, login = '') =>
    site.run([...line.split(' '), '--url', `http://${login}${address(1)}`]);
  assert.equal((await run('backup a.db')).stderr, 'Saved the database main to a.db\n');

  await site.json(1, 'POST /db/execute?db=visits', ['CREATE TABLE visit (path)']);
  assert.match((await run('backup a.db')).stderr, WARNING);
  assert.equal(
    (await run('backup --db visits a.db')).stderr,
    'Saved the database visits to a.db\n',
  );
  const filled = await run('verify --db visits');
  assert.match(filled.stdout, /All nodes hold the same data\.\n$/);
  assert.equal(filled.stderr, 'Compared the database visits\n');

  // A dropped table leaves free pages, but no data.
  await site.json(1, 'POST /db/execute', ['CREATE TABLE tried (x)', 'DROP TABLE tried']);
  assert.match((await run('verify')).stderr, WARNING);
  const dump = await run('backup --format sql -');
  assert.match(dump.stdout, /^PRAGMA[^]*COMMIT;\n$/);
  assert.match(dump.stderr, WARNING);

  // These users may not query, and `job` may not list the databases.
  await site.json(1, 'PUT /users/*', { perms: ['all'] });
  await site.json(1, 'PUT /users/root', { password: 'correct-horse', perms: ['all'] });
  await site.json(1, 'PUT /users/job', { password: 'correct-horse', perms: ['backup'] });
  await site.json(1, 'PUT /users/watch', { password: 'correct-horse', perms: ['status'] });
  await site.json(1, 'DELETE /users/*');
  const job = 'job:correct-horse@';
  assert.match((await run('backup a.db', job)).stderr, /main is empty, and others may have data/);
  assert.doesNotMatch((await run('backup --db visits a.db', job)).stderr, /Warning/);
  const watch = 'watch:correct-horse@';
  assert.match((await run('verify --db unused', watch)).stderr, /unused is empty/);
  assert.doesNotMatch((await run('verify --db visits', watch)).stderr, /Warning/);
});

test('--auto-backup warns while its database is empty and another is not', async () => {
  await using site = await Site.create();
  const plan = { version: 1, type: 'file', interval: '1s', sub: { dir: '.', name: 'saved' } };
  writeFileSync(site.path('backup.json'), JSON.stringify(plan));
  await start(site, '--auto-backup', 'backup.json');
  const warning = (): Promise<string> =>
    site.json(1, 'GET /status?key=auto_backups.databases.main.warning');
  await site.eventually(async () => assert.equal(await warning(), ''));

  await site.json(1, 'POST /db/execute?db=visits', ['CREATE TABLE visit (path)']);
  const text = /The database main is empty, but there is data in: visits\b.*set \\?"databases/;
  await site.eventually(() => assert.match(site.logs(), text));
  assert.match(await warning(), text);
  const problems = async () => JSON.stringify(await site.json(1, 'GET /problems'));
  assert.match(await problems(), /backup-empty/);
  assert.ok(!readdirSync(site.directory).includes('saved'));

  await site.json(1, 'POST /db/execute', ['CREATE TABLE t (x)']);
  await site.eventually(() => assert.match(site.logs(), /database\W+main\W+object\W+saved/));
  await site.eventually(async () => assert.equal(await warning(), ''));
  assert.doesNotMatch(await problems(), /backup-empty/);
});
