// Tier: long

// SQLite files that belong to other programs: those that are loaded, and those that are replaced.

import assert from 'node:assert/strict';
import childProcess, { execFile, spawnSync } from 'node:child_process';
import fs from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { after, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';

import { programFile } from '../../src/base/system/package-files.ts';
import { openBackupStore } from '../../src/cluster/backups/open-store.ts';
import { contentOf } from '../../src/cluster/objects/object-store.ts';
import { open } from '../../src/index.ts';
import { connect } from '../../src/sdk/remote/index.ts';
import { LibraryCluster } from './nodes.ts';

const cluster = await LibraryCluster.start(1);
after(() => cluster[Symbol.asyncDispose]());
const db = cluster.node(0);
const url = `http://${cluster.urls[0]}`;

/** Whether another process is refused the lock with which it would remove the WAL of `path`. */
function isLocked(path: string): boolean {
  const program = `new (require('node:sqlite').DatabaseSync)(process.argv[1])
    .exec('PRAGMA locking_mode=EXCLUSIVE; SELECT * FROM t')`;
  return spawnSync(process.execPath, ['-e', program, path]).stderr.includes('database is locked');
}

test('a load leaves the locks of the program that has the file open', async (t) => {
  await using client = connect({ nodes: [url] });
  const ways: Record<string, (path: string, folder: string) => Promise<unknown>> = {
    embedded: (path) => db.databases.load('embedded', path),
    remote: (path) => client.databases.load('remote', path),
    'without child processes': async (path) => {
      const spawn = t.mock.method(childProcess, 'spawn', () => assert.fail('forbidden'));
      await db.databases.load('alone', path);
      assert.equal(spawn.mock.callCount(), 1);
      spawn.mock.restore();
    },
    autoRestore: async (_, folder) => {
      const autoRestore = join(folder, 'restore.json');
      const sub = { dir: folder, name: 'app.db' };
      fs.writeFileSync(autoRestore, JSON.stringify({ version: 1, type: 'file', sub }));
      await using restored = await open({ directory: join(folder, 'data'), autoRestore });
      assert.deepEqual(await restored.query`SELECT a FROM t`, [{ a: 1 }]);
    },
  };
  for (const [way, load] of Object.entries(ways)) {
    const folder = await cluster.folder();
    const path = join(folder, 'app.db');
    using live = new DatabaseSync(path);
    live.exec('PRAGMA journal_mode=WAL; CREATE TABLE t(a); INSERT INTO t VALUES (1)');
    await load(path, folder);
    assert.ok(isLocked(path), way);
  }
});

test('nothing writes a database beside the journal of an earlier one', async () => {
  const run = (...args: string[]) =>
    promisify(execFile)(process.execPath, [fileURLToPath(programFile('cli/main')), ...args]);
  const ways: Record<string, (file: string, folder: string) => Promise<unknown>> = {
    library: (file) => db.backup(file),
    backup: (file) => run('backup', file, '--url', url),
    shell: (file) => run('shell', url, '--command', `.backup ${file}`),
    restore: (file, folder) => run('restore', file, '--from', `file://${folder}`),
    autoBackup: (_, directory) =>
      openBackupStore({ type: 'file', directory }, new AbortController().signal).put(
        'copy.db',
        contentOf(Uint8Array.of(1)),
      ),
  };
  for (const [way, write] of Object.entries(ways))
    for (const journal of ['copy.db-wal', 'copy.db-journal']) {
      const folder = await cluster.folder();
      fs.writeFileSync(join(folder, journal), 'frames');
      const refusal = new RegExp(`${journal} already exists`);
      await assert.rejects(write(join(folder, 'copy.db'), folder), refusal, way);
      assert.deepEqual(fs.readdirSync(folder), [journal], way);
    }
});
