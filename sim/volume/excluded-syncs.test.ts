import assert from 'node:assert/strict';
import fs from 'node:fs';
import { DatabaseSync } from 'node:sqlite';
import { test, type TestContext } from 'node:test';

import { WatchedFolder } from '../../src/base/disk/watched-folder.suite.ts';
import { NO_VOLUME_SETTINGS } from '../../src/sqlite/request/volume-settings.ts';
import { ExcludedDirectory } from '../../src/volume/fuse/excluded-directory.ts';
import { ScratchFiles } from '../../src/volume/fuse/scratch-files.ts';
import type { FileCall } from './folder.ts';
import { SimulatedKernel } from './kernel.ts';
import { MemoryStore } from './memory-store.suite.ts';

const SYNC: FileCall = { kind: 'sync', handle: 1 };

const make = (path: string): FileCall => ({ kind: 'make', path, target: null });
const rename = (path: string, to: string): FileCall => ({ kind: 'rename', path, to });
const remove = (path: string): FileCall => ({ kind: 'remove', path });
const write = (path: string): FileCall[] => [
  { kind: 'open', path, handle: 1, truncates: true },
  { kind: 'write', handle: 1, position: 0, data: Buffer.from(path) },
];

/** Mounts a volume with the synced, excluded file `app/cache/a/old`. */
async function mount(t: TestContext) {
  const folder = new WatchedFolder(t);
  const local = `${folder.path}/local`;
  const volume = { name: 'v', path: '', scratch: `${folder.path}/scratch`, local };
  fs.mkdirSync(volume.scratch);
  const scratch = new ScratchFiles(volume.scratch, 0);
  const excluded = new ExcludedDirectory(
    { ...volume, excluded: ['*/cache'], settings: NO_VOLUME_SETTINGS },
    scratch,
  );
  const store = new MemoryStore();
  const start = store.start(() => 0);
  const kernel = new SimulatedKernel(store, start, { scratch, excluded, nowNs: () => 0n });
  const run = async (...calls: readonly FileCall[]): Promise<void> => {
    for (const call of calls) await kernel.call(call);
  };
  await run(...['app', 'app/cache', 'app/cache/a'].map(make), ...write('app/cache/a/old'), SYNC);
  const unsynced = (): string[] => folder.unsynced.filter((name) => !name.startsWith('scratch'));
  return { folder, local, kernel, run, unsynced };
}

const SCRIPTS: Readonly<Record<string, readonly [calls: FileCall[], synced?: string]>> = {
  'the first file': [[]],
  'a file in new directories': [[make('b'), make('b/cache'), ...write('b/cache/f'), SYNC]],
  'a new length': [[{ kind: 'resize', handle: 1, size: 1 }, SYNC]],
  'a deletion': [[remove('app/cache/a/old'), SYNC], 'app/cache/a'],
  'a new name in a stored directory': [[rename('app/cache/a', 'app/cache/b')], 'app/cache'],
  'a move into the volume': [[rename('app/cache/a/old', 'kept')], 'app/cache/a'],
  'a move to another directory': [[rename('app/cache/a/old', 'app/cache/f')], 'app/cache/a'],
  "a directory's mode": [
    [{ kind: 'own', path: 'app/cache/a', permissions: 0o711, uid: 0 }],
    'app/cache/a',
  ],
  'a directory with a used name': [
    [
      make('app/cache/b'),
      rename('app/cache/a', 'app/cache/c'),
      rename('app/cache/b', 'app/cache/a'),
    ],
    'app/cache/a',
  ],
  'the rename of a stored parent': [[rename('app', 'moved')]],
  'a rename over a stored file': [
    [...write('f'), rename('f', 'app/cache/f'), rename('app/cache/a/old', 'app/cache/f')],
  ],
};

for (const [name, [calls, synced]] of Object.entries(SCRIPTS))
  test(`the syncs of excluded files keep ${name}`, async (t) => {
    const { kernel, run, unsynced } = await mount(t);
    await run(...calls);
    if (synced !== undefined) await kernel.syncDirectory(synced);
    assert.deepEqual(unsynced(), []);
  });

test('a sync skips unchanged directories, and other calls sync nothing', async (t) => {
  const { folder, kernel, run } = await mount(t);
  folder.syncs = 0;
  await run(SYNC, ...write('app/stored'), SYNC, rename('app/stored', 'app/renamed'));
  await kernel.syncDirectory('app');
  await run(...write('app/cache/f'), rename('app/cache/f', 'app/cache/g'));
  assert.equal(folder.syncs, 1);
});

test('a crash in a rename leaves the excluded file that it would replace', async (t) => {
  const { local, run } = await mount(t);
  await run(...write('app/cache/new'));
  t.mock.method(fs, 'renameSync', () => assert.fail('crash'));
  await assert.rejects(run(rename('app/cache/new', 'app/cache/a/old')), /crash/);
  assert.equal(fs.readFileSync(`${local}/app/cache/a/old`, 'utf8'), 'app/cache/a/old');
});

test("a sync moves an excluded file's extended attributes out of their unsynced WAL", async (t) => {
  const { local, run } = await mount(t);
  await run({ kind: 'xattr', path: 'app/cache/a/old', name: 'user.a', value: 'b' }, SYNC);
  fs.copyFileSync(`${local}-xattrs-1.db`, `${local}-copy.db`);
  using copy = new DatabaseSync(`${local}-copy.db`);
  assert.equal(copy.prepare('SELECT path FROM xattr').get()?.['path'], 'app/cache/a/old');
});
