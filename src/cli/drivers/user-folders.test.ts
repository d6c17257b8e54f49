import assert from 'node:assert/strict';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { test } from 'node:test';

import type { ClusterId } from '../../base/pure/ids.ts';
import { silentLogger } from '../../base/pure/logger.ts';
import { DiskFiles, stampOf } from './local-files.ts';

const USER = { uid: 4321, gid: 4321, login: null };

const MARKING = {
  database: 'a',
  cluster: 'c' as ClusterId,
  replaces: { kind: 'missing' },
  setsAside: true,
} as const;

const skip = (process.platform !== 'linux' || process.getuid?.() !== 0) && 'it needs root on Linux';

test('DiskFiles writes only in folders that the user of --run-as can write', { skip }, async () => {
  using root = fs.mkdtempDisposableSync(`${tmpdir()}/quorlite-rights-`);
  const at = (name: string): string => `${root.path}/${name}`;
  for (const name of ['app', 'closed', 'shared']) fs.mkdirSync(at(name), 0o755);
  fs.chmodSync(root.path, 0o755);
  fs.chownSync(at('app'), USER.uid, USER.gid);
  fs.chownSync(at('shared'), 0, USER.gid);
  fs.chmodSync(at('shared'), 0o770);
  const files = new DiskFiles(at('app'), silentLogger, { names: [], excluded: [], owner: USER });

  fs.symlinkSync('../closed/a.db', at('app/link.db'));
  for (const file of ['link.db', '../closed/new/a.db'])
    assert.throws(() => files.mark(file, MARKING), /the user 4321 cannot write/);
  for (const file of ['app/new/a.db', 'shared/a.db']) {
    files.mark(at(file), MARKING);
    assert.equal(fs.statSync(at(file)).uid, USER.uid);
  }

  fs.writeFileSync(at('app/old.db'), 'pages');
  fs.writeFileSync(at('app/old.db-wal'), 'frames');
  const replaces = { kind: 'sqlite', stamp: String(stampOf(at('app/old.db'))) } as const;
  files.mark('old.db', { ...MARKING, replaces });
  assert.equal(fs.readFileSync(at('app/old.db.before-quorlite-wal'), 'utf8'), 'frames');
  assert.equal(fs.statSync(at('app/old.db')).uid, USER.uid);
  files.unmark('old.db');
  assert(!fs.existsSync(at('app/old.db')));

  async function* whileFolderMoves(): AsyncGenerator<Uint8Array> {
    await fs.promises.rename(at('app/new'), at('app/moved'));
    fs.symlinkSync('../closed', at('app/new'));
    yield Buffer.from('content');
  }
  await files.write('new/a.db', whileFolderMoves());
  assert.equal(fs.readFileSync(at('app/moved/a.db'), 'utf8'), 'content');
  assert.deepEqual(fs.readdirSync(at('closed')), []);
});
