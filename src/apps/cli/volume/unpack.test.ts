import assert from 'node:assert/strict';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { DatabaseSync } from 'node:sqlite';
import { test } from 'node:test';

import { FOLDER_TABLES } from '../../../cluster/volume/folder-schema.ts';
import { MODE } from '../../../volume/core/inode.ts';
import { Unpacker } from './unpack.ts';

for (const name of ['../escaped', 'up/escaped', '..'])
  test(`Unpacker writes nothing outside its target for the name ${name}`, async () => {
    using root = fs.mkdtempDisposableSync(`${tmpdir()}/quorlite-unpack-`);
    fs.mkdirSync(`${root.path}/target`);
    using db = new DatabaseSync(`${root.path}/folder`);
    for (const [sql] of FOLDER_TABLES) db.exec(sql);
    db.exec(`INSERT INTO volume VALUES (1, 'id', NULL);
      INSERT INTO inode VALUES (2, ${MODE.symlink}, 0, 0, 1, 2, 0, 0, 0, 0, x'2e2e', NULL, NULL),
        (3, ${MODE.file}, 0, 0, 1, 0, 0, 0, 0, 0, NULL, NULL, NULL);
      INSERT INTO entry VALUES (1, CAST('up' AS BLOB), 2), (1, CAST('${name}' AS BLOB), 3)`);
    using unpacker = new Unpacker(
      new Map([['', `${root.path}/folder`]]),
      `${root.path}/target`,
      new AbortController().signal,
    );
    await assert.rejects(unpacker.run(), /malformed name/);
    assert.deepEqual(fs.readdirSync(root.path), ['folder', 'target']);
  });
