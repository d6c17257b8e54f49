// Tier: long

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { isDeepStrictEqual } from 'node:util';

import { address } from '../site.ts';
import type { Listed } from './make.ts';
import * as setup from './setup.ts';

const { VOTERS, contentOf, onFile, restore, write } = setup;

test('each operation that release 0.2 left half done is completed or undone', async () => {
  const [site, before] = await restore<Record<string, unknown>>('interrupted');
  await using _ = site;
  for (const n of VOTERS) setup.startNode(site, n);
  const allowed: Record<string, readonly unknown[]> = {
    ...Object.fromEntries(Object.entries(before).map(([name, content]) => [name, [content]])),
    loading: [before['loading'], before['main']],
    renamed: [before['renaming']],
    forked: [before['forking']],
  };
  const names = await site.eventually(async () => {
    const { databases } = await site.json<{ databases: Listed[] }>(1, 'GET /databases');
    const found = databases.map(({ name }) => name);
    assert.match(found.sort().join(), /^(dropping,)?(forked,)?forking,loading,main,renam(ed|ing)$/);
    for (const name of found) {
      const content = await contentOf(site, 1, name);
      assert.ok(
        allowed[name]?.some((one) => isDeepStrictEqual(one, content)),
        name,
      );
    }
    return found;
  });
  // No database stays closed or reserved.
  for (const name of names.filter((found) => found !== 'main')) {
    await site.eventually(() => write(site, name, 'DELETE FROM item WHERE id = 100'));
    await setup.assertEqualNodes(site, name, VOTERS);
    await site.eventually(() => site.json(1, `DELETE /databases/${name}`));
  }
});

test('a stopped node of release 0.2 opens, and its backups load', async () => {
  const [site, expected] = await restore<unknown>('stopped');
  await using _ = site;
  for (const [n, more] of [[1, []] as const, [2, ['--auto-restore', 'restore.json']] as const])
    site.start([
      'serve',
      '--data',
      `n${n}`,
      '--http',
      address(n),
      '--peer',
      address(5 + n),
      ...more,
    ]);
  await site.ready(1, 2);
  for (const n of [1, 2]) assert.deepEqual(await contentOf(site, n, 'main'), expected);
  for (const format of ['db', 'sql']) {
    await site.json(1, `PUT /databases/${format}`);
    const body = readFileSync(site.path(`backup.${format}`));
    assert.ok((await site.fetch(1, `POST /db/load?db=${format}`, { body })).ok);
  }
  assert.deepEqual(await contentOf(site, 1, 'db'), expected);
  const items = (name: string): Promise<unknown> =>
    site.json(1, `POST /db/query?db=${name}`, ['SELECT id, quote(value), parent FROM item']);
  assert.deepEqual(await items('sql'), await items('main'));
});

test('the sidecars of release 0.2 send the changes that wait in their files', async () => {
  const [site, expected] = await restore<string[]>('sidecar');
  await using _ = site;
  const converge = (cities: readonly string[]): Promise<void> =>
    site.eventually(() => {
      for (const n of VOTERS) {
        const rows = onFile(site.path(`app${n}.db`), setup.CITIES);
        assert.deepEqual(
          rows.map((row) => row.join(' ')),
          cities,
          `app${n}.db`,
        );
      }
    });
  for (const n of VOTERS) setup.startSidecar(site, n);
  await converge(expected);
  onFile(site.path('app2.db'), "DELETE FROM city WHERE name = 'Alta'");
  await converge(expected.slice(1));
});

test('each store of `quorlite craq` of release 0.2 has its objects and versions', async () => {
  const [site, expected] = await restore<string>('craq');
  await using _ = site;
  for (const n of [0, ...VOTERS]) setup.startCraq(site, n);
  const { CraqClient } = await site.import<setup.Craq>('quorlite/craq');
  for (const n of VOTERS) {
    const client = new CraqClient({ node: `127.0.0.1:${site.port(n)}` });
    try {
      await site.eventually(() => client.read('z'));
    } finally {
      client.close();
    }
    assert.equal(await setup.askCraq(site, n, 'readall'), expected);
  }
  // The key was written and deleted.
  await setup.askCraq(site, 1, 'test-and-set b 2 again');
  assert.match(await setup.askCraq(site, 3, 'read b 3'), /again/);
});

test('`quorlite resqlite` replays the log of release 0.2 with the same results', async () => {
  const [site, expected] = await restore<string[]>('resqlite');
  await using _ = site;
  for (const n of VOTERS) setup.startResqlite(site, n);
  const printed = await site.eventually(async () => {
    const script = 'INSERT INTO item (parent) VALUES (-1);\nSELECT * FROM item;';
    const output = await setup.askResqlite(site, script);
    assert.match(output, /FOREIGN KEY constraint failed/);
    return output;
  });
  assert.deepEqual(printed.match(/\d \| .*/g), expected);
});
