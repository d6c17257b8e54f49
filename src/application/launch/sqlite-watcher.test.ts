import assert from 'node:assert/strict';
import fs from 'node:fs';
import { test } from 'node:test';

import { silentLogger } from '../../base/pure/logger.ts';
import { bindMounts, WITHOUT_MOUNTS as skip } from '../../process/bind-mounts.suite.ts';
import { SqliteWatcher } from './sqlite-watcher.ts';

test("SqliteWatcher skips this node's volumes, and reads the mounts once", { skip }, async (t) => {
  const { root, tableReads } = bindMounts(t);
  const watch = t.mock.method(fs, 'watch');
  const options = { directory: root, isIgnored: () => false, remedy: '', logger: silentLogger };
  await using _watcher = await SqliteWatcher.start(options);
  assert.deepEqual(
    watch.mock.calls.map((call) => call.arguments[0]),
    [root, `${root}/other`],
  );
  assert.equal(tableReads(), 1);
});
