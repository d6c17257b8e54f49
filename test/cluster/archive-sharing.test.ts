// Tier: long

import assert from 'node:assert/strict';
import { mkdirSync, renameSync, symlinkSync } from 'node:fs';
import { test } from 'node:test';

import type { ArchiveStatus } from '../../src/cluster/archive/archiver.ts';
import { address, Site } from '../releases/site.ts';

test('an archive directory that the nodes do not share is reported until they do', async () => {
  await using site = await Site.create();
  for (const at of [1, 2]) {
    mkdirSync(site.path(`archive${at}`));
    const flags = {
      id: `n${at}`,
      data: `n${at}`,
      http: address(at),
      peer: address(at + 2),
      archive: `file://${site.path(`archive${at}`)}`,
      // The first node stays the writer, because the second does not vote.
      ...(at === 2 && { join: address(3), role: 'standby' }),
    };
    site.start(['serve', ...Object.entries(flags).map(([name, value]) => `--${name}=${value}`)]);
    await site.ready(at);
  }
  const textOf = async (path: string): Promise<string> =>
    (await site.fetch(1, `GET ${path}`)).text();
  const status = async (): Promise<ArchiveStatus> =>
    JSON.parse(await textOf('/status?key=archive'));
  await site.eventually(async () => {
    assert.partialDeepStrictEqual(await status(), { isHealthy: false, unshared: ['n2'] });
    assert.match(site.logs(), /The archive is not shared/);
  });
  assert.match(await textOf('/metrics'), /^quorlite_archive_unshared_nodes 1$/m);
  assert.match((await status()).error ?? '', /do not share this directory: n2 cannot read what n1/);

  renameSync(site.path('archive2'), site.path('local'));
  symlinkSync(site.path('archive1'), site.path('archive2'));
  await site.eventually(async () => assert.equal((await status()).isHealthy, true));
  assert.match(await textOf('/status?key=background.database.archive'), /"succeeded":"\d{4}-/);
  assert.match(await textOf('/metrics'), /^quorlite_background_overdue{work="archive"} 0$/m);
});
