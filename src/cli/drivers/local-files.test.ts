import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { ApplicationFiles } from '../../application/supervisor/files.ts';
import { silentLogger } from '../../base/pure/logger.ts';
import type { Tenure } from '../../cluster/control/tenure.ts';
import { bindMounts, WITHOUT_MOUNTS as skip } from '../../process/bind-mounts.suite.ts';
import { databasesOf } from './databases.ts';
import { DiskFiles } from './local-files.ts';

const IN_VOLUME = { code: 'invalid-request', message: /is in a volume/ };

test("DiskFiles lists no file of this node's volumes", { skip }, async (t) => {
  const files = new DiskFiles(bindMounts(t).root, silentLogger);
  assert.deepEqual(await files.inventory(), ['other/a.db']);
  for (const folder of ['.', 'data', 'second']) assert.deepEqual(await files.filesIn(folder), []);
  assert.deepEqual(await files.filesIn('other'), ['other/a.db']);
});

test("DiskFiles.entryAt() refuses a path in this node's volumes", { skip }, async (t) => {
  const { root } = bindMounts(t);
  for (const owner of [null, { uid: 4321, gid: 4321, login: null }]) {
    const files = new DiskFiles(root, silentLogger, { names: [], excluded: [], owner });
    for (const file of ['data', 'second', 'second/a.db', 'single.db', 'link.db'])
      await assert.rejects(files.entryAt(file), IN_VOLUME);
  }
});

test("databasesOf() refuses a path in this node's volumes", { skip }, async (t) => {
  const file = `${bindMounts(t).root}/second/missing/a.db`;
  const options = { onMisled: () => Promise.resolve(), account: null };
  const databases = databasesOf({} as ApplicationFiles, {} as Tenure, options);
  await assert.rejects(databases.find(file, 'read'), IN_VOLUME);
  assert.throws(() => databases.read(file, () => {}), IN_VOLUME);
});
