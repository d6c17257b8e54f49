import assert from 'node:assert/strict';
import fs from 'node:fs';
import { test } from 'node:test';

import { loadSecrets } from '../base/net/cluster-secrets.ts';
import { silentLogger } from '../base/pure/logger.ts';
import { FileChanges } from '../base/system/file-changes.ts';
import { SystemClock } from '../base/system/system.ts';
import { bindMounts, WITHOUT_MOUNTS as skip } from './bind-mounts.suite.ts';
import { withoutLinks } from './folders.ts';
import { resolveTrusted } from './pinned-path.ts';

test("withoutLinks() touches no mount of this node's volumes", { skip }, (t) => {
  const { root } = bindMounts(t);
  const resolve = (file: string): string | null => withoutLinks(`${root}/${file}`, () => false);
  const lstat = t.mock.method(fs, 'lstatSync');
  for (const file of ['data/a.db', 'second/a.db', 'earlier/a.db', 'single.db', 'link.db'])
    assert.equal(resolve(file), null, file);
  const touched = lstat.mock.calls.map((call) => String(call.arguments[0]));
  assert.deepEqual(
    touched.filter((file) => file.startsWith(`${root}/`)),
    [`${root}/link.db`],
  );
  assert.equal(resolve('other/a.db'), `${root}/other/a.db`);
});

test("resolveTrusted() leads to a mount of this node's volumes, and not into it", { skip }, (t) => {
  const { root, tableReads } = bindMounts(t);
  assert.equal(resolveTrusted(`${root}/second`), `${root}/second`);
  assert.equal(tableReads(), 1);
  // Only root asks for the attributes of the last name.
  const single = process.geteuid?.() === 0 ? ['single.db'] : [];
  for (const file of ['data/a.db', 'second/a.db', 'link.db', ...single])
    assert.throws(() => resolveTrusted(`${root}/${file}`), /is a volume, which its node/, file);
  assert.equal(resolveTrusted(`${root}/other/a.db`), `${root}/other/a.db`);
});

test('FileChanges stops looking at a file when its link leads into a volume', { skip }, (t) => {
  const { root, tableReads } = bindMounts(t);
  let nowMs = 0;
  t.mock.method(SystemClock.prototype, 'now', () => nowMs);
  fs.symlinkSync('other/a.db', `${root}/key`);
  const changes = new FileChanges([`${root}/other/a.db`, `${root}/key`]);
  fs.unlinkSync(`${root}/key`);
  fs.symlinkSync('second/a.db', `${root}/key`);
  nowMs += 1000;
  assert.equal(changes.poll(), true);
  fs.appendFileSync(`${root}/second/a.db`, 'more');
  nowMs += 1000;
  assert.equal(changes.poll(), false);
  assert.equal(changes.poll(), false);
  assert.equal(tableReads(), 3);
});

test('loadSecrets() refuses a path in a volume before it looks at the file', { skip }, (t) => {
  const file = `${bindMounts(t).root}/second/missing`;
  assert.throws(() => loadSecrets({ secret: null, file }, silentLogger), /is in a volume/);
});
