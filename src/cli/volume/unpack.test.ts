import assert from 'node:assert/strict';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { DatabaseSync } from 'node:sqlite';
import { test } from 'node:test';

import { MODE } from '../../volume/core/inode.ts';
import { superJournalIn } from '../../volume/core/sqlite-format.ts';
import { AccessCopier } from '../../volume/fuse/copy-access.ts';
import { METADATA_TABLES } from '../../volume/tables/metadata-schema.ts';
import { Unpacker } from './unpack.ts';

for (const name of ['../escaped', 'up/escaped', '..'])
  test(`Unpacker writes nothing outside its target for the name ${name}`, async () => {
    using root = fs.mkdtempDisposableSync(`${tmpdir()}/quorlite-unpack-`);
    fs.mkdirSync(`${root.path}/target`);
    using db = new DatabaseSync(`${root.path}/folder`);
    for (const [sql] of METADATA_TABLES) db.exec(sql);
    db.exec(`INSERT INTO volume VALUES (1, 'id', NULL);
      INSERT INTO inode VALUES (2, ${MODE.symlink}, 0, 0, 1, 2, 0, 0, 0, 0, x'2e2e', NULL, NULL),
        (3, ${MODE.file}, 0, 0, 1, 0, 0, 0, 0, 0, NULL, NULL, NULL);
      INSERT INTO entry VALUES (1, CAST('up' AS BLOB), 2), (1, CAST('${name}' AS BLOB), 3)`);
    using unpacker = new Unpacker(new Map([['', `${root.path}/folder`]]), {
      directory: `${root.path}/target`,
      only: [],
      access: new AccessCopier(() => assert.fail()),
      signal: new AbortController().signal,
    });
    await assert.rejects(unpacker.run(), /malformed name/);
    assert.deepEqual(fs.readdirSync(root.path), ['folder', 'target']);
  });

test('Unpacker lets SQLite roll back a commit over two files, unless it is decided', async () => {
  using root = fs.mkdtempDisposableSync(`${tmpdir()}/quorlite-unpack-`);
  using db = new DatabaseSync(`${root.path}/folder`);
  for (const [sql] of METADATA_TABLES) db.exec(sql);
  db.exec(`INSERT INTO volume VALUES (1, 'id', NULL);
    INSERT INTO inode VALUES (1, ${MODE.directory}, 0, 0, 2, 0, 0, 0, 0, 0, NULL, NULL, NULL)`);
  const naming = (path: string) =>
    Buffer.concat([
      Buffer.from(`pages${path}`),
      Buffer.from('0000001000000000d9d505f920a163d7', 'hex'),
    ]);
  const files = {
    'a-journal': naming('/v/a-mj000000900'),
    'a-mj000000900': Buffer.of(1),
    'b-journal': naming('/v/b-mj000000900'),
  };
  for (const [at, [name, data]] of Object.entries(files).entries())
    db.exec(`INSERT INTO entry VALUES (1, CAST('${name}' AS BLOB), ${at + 2});
      INSERT INTO block VALUES (${at + 2} << 24, x'${data.toString('hex')}');
      INSERT INTO inode VALUES (${at + 2}, ${MODE.file | 0o600}, 0, 0, 1,
        ${data.length}, 0, 0, 0, 0, NULL, NULL, NULL)`);
  using unpacker = new Unpacker(new Map([['', `${root.path}/folder`]]), {
    directory: root.path,
    only: [],
    access: new AccessCopier(() => assert.fail()),
    signal: new AbortController().signal,
  });
  await unpacker.run();
  assert.equal(superJournalIn(fs.readFileSync(`${root.path}/a-journal`)), null);
  assert.equal(superJournalIn(fs.readFileSync(`${root.path}/b-journal`)), 'b-mj000000900');
});
