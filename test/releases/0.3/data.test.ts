// Tier: long

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { restoreData } from '../data.ts';
import { checkForks } from './checks.ts';
import type { Interrupted, Sidecars } from './make.ts';
import * as setup from './setup.ts';

const { VOTERS, conflictsOf, onFile } = setup;

test('the operations that release 0.3 has decided are finished', async () => {
  const [site, expected] = await setup.restore<Interrupted>('interrupted');
  await using _ = site;
  setup.startAlone(site, 1, 'n1');
  await site.ready(1);
  await site.eventually(async () =>
    assert.deepEqual(await setup.contentsOf(site), expected.contents),
  );
  await checkForks(site, expected.inHistory);
  for (const name of Object.keys(expected.contents)) await setup.commit(site, name, 'open again');
});

test('sidecars of release 0.3 merge what waits in their files, and keep conflicts', async () => {
  const [site, { conflicts, keys }] = await restoreData<Sidecars>('0.3', 'sidecar');
  await using _ = site;
  const on = (n: number, ...sql: string[]): setup.Rows => onFile(site.path(`app${n}.db`), ...sql);
  const everywhere = (sql: string, rows: setup.Rows): Promise<void> =>
    site.eventually(() => {
      for (const n of VOTERS) assert.deepEqual(on(n, sql), rows, `app${n}.db`);
    });
  for (const n of VOTERS) setup.startSidecar(site, n);
  // Two nodes have changed different columns of Oslo. One has deleted Alta, and one updated it.
  await everywhere('SELECT * FROM city ORDER BY name', [
    [keys['Moss'], 'Moss', 20, 1],
    [keys['Oslo'], 'Oslo', 700, 454],
    ...VOTERS.map((n) => [keys[`Town ${n}`], `Town ${n}`, 1, 1]),
  ]);
  await everywhere('SELECT from_id FROM road ORDER BY 1', [[1], [2]]);
  for (const [at, n] of VOTERS.entries())
    assert.partialDeepStrictEqual(await conflictsOf(site, n), conflicts[at]);

  // Each node keeps its own blocks of keys.
  for (const n of VOTERS) on(n, `INSERT INTO city (name) VALUES ('Village ${n}')`);
  await everywhere("SELECT count(*) FROM city WHERE name LIKE 'Village %'", [[3]]);

  const restore = async (n: number, saved: string): Promise<void> => {
    const conflict = (await conflictsOf(site, n)).find((one) =>
      JSON.stringify(one).includes(saved),
    );
    await site.run([
      'sidecar-conflicts',
      `--db=app${n}.db`,
      `--restore=${String(conflict?.['id'])}`,
    ]);
  };
  await restore(1, '"people":10');
  await everywhere("SELECT people FROM city WHERE name = 'Moss'", [[10]]);
  on(2, 'ALTER TABLE city ADD mayor');
  await restore(2, 'mayor');
  await everywhere("SELECT mayor FROM city WHERE name = 'Oslo'", [['Ann']]);
});
