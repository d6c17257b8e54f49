// Tier: long

import assert from 'node:assert/strict';
import fs from 'node:fs';
import { test } from 'node:test';

import { WatchedFolder } from '../../src/base/disk/watched-folder.suite.ts';
import { silentLogger as logger } from '../../src/base/pure/logger.ts';
import { takePeers } from '../../src/cli/compat/rqlited/peers.ts';
import { copyFolder } from '../../src/cli/dev/folder-copies.ts';
import { type ClusterRecord, writeFolder } from '../../src/cli/init/folder.ts';
import type { NodeSpec } from '../../src/cli/processes.ts';
import { keepOwner } from '../../src/cli/recover/owner.ts';
import { Output } from '../../src/cli/shell/output.ts';
import { Store } from '../../src/sdk/driver/store/store.ts';
import { NO_VOLUME_SETTINGS } from '../../src/sqlite/request/volume-settings.ts';
import { MountFolders } from '../../src/volume/attach/folders.ts';
import type { MountedVolume } from '../../src/volume/fuse/channel.ts';
import { keepExcluded } from '../../src/volume/mount/exclusions.ts';
import { claimOwnFolder } from '../../src/volume/mount/own-folder.ts';
import { type GivenVolume, prepareVolumes } from '../../src/volume/mount/volume-options.ts';

/** Each writer gets a folder with the durable file `state/cache/a/file`. */
const WRITERS: Readonly<Record<string, (root: string) => unknown>> = {
  'init syncs its folder': (root) =>
    writeFolder(`${root}/a/b/cluster`, { 'n1/node.pem': 'key' }, {} as ClusterRecord),
  'run syncs a new folder of a volume': (root) =>
    prepareVolumes({
      volume: [`${root}/a/b`],
      exclude: [],
      cache: [],
      data: `${root}/data`,
      own: [],
    }),
  'a move-in syncs the copies of excluded files': moveIn,
  'a mount syncs the files that are no longer excluded': async (root) => {
    await moveIn(root);
    await claimOwnFolder({ ...volumeIn(root), excluded: [] }, 'first', logger);
  },
  'a mount syncs the switch to the excluded files of another volume': async (root) => {
    for (const id of ['first', 'second', 'first']) await claimOwnFolder(volumeIn(root), id, logger);
  },
  'dev syncs its copy of a folder': (root) => {
    const nodes = [{ directory: `${root}/dev/n1` }] as NodeSpec[];
    return copyFolder(volumeIn(root) as GivenVolume, nodes, new AbortController().signal);
  },
  'rqlited syncs the removal of peers.json': (root) => {
    const peers = [1, 2].map((id) => ({ id: `n${id}`, address: `127.0.0.1:${id}` }));
    fs.mkdirSync(`${root}/raft`);
    fs.fsyncSync(fs.openSync(root, 'r'));
    fs.writeFileSync(`${root}/raft/peers.json`, JSON.stringify(peers), { flush: true });
    return takePeers(root, { id: null, logger });
  },
  "the shell syncs a dump's file": (root) => {
    const output = new Output(() => assert.fail());
    output.open(`${root}/dump.sql`, false);
    output.write('COMMIT;');
    output.open('/dev/null', false);
    output.close();
  },
  'a driver syncs the result of VACUUM INTO': (root) => {
    const options = { readOnly: false, mustExist: false, takesUri: false, timeoutMs: 0 };
    const store = new Store(':memory:', options);
    store.connection.exec('CREATE TABLE t(a)');
    const { statement } = store.prepare(`VACUUM INTO '${root}/copy.db'`, 0);
    store.step(statement ?? assert.fail());
    store.close();
  },
};

for (const [name, write] of Object.entries(WRITERS))
  test(name, async (t) => {
    const folder = new WatchedFolder(t);
    fs.mkdirSync(`${folder.path}/state/cache/a`, { recursive: true });
    fs.writeFileSync(`${folder.path}/state/cache/a/file`, 'content');
    folder.settle();
    await write(folder.path);
    assert.deepEqual(folder.unsynced, []);
    assert.ok(folder.syncs > 0, 'nothing was written');
  });

const skip = process.getuid?.() !== 0 && 'it needs root';

test('recover syncs the owners that it gives back', { skip }, (t) => {
  const folder = new WatchedFolder(t);
  fs.chownSync(folder.path, 1234, 1234);
  fs.writeFileSync(`${folder.path}/file`, '');
  folder.settle();
  keepOwner(folder.path)?.[Symbol.dispose]();
  assert.equal(fs.statSync(`${folder.path}/file`).uid, 1234);
  assert.deepEqual(folder.unsynced, []);
});

test('volume mount syncs a new folder, its note and its seal', { skip }, async (t) => {
  const folder = new WatchedFolder(t);
  const path = `${folder.path}/a/b`;
  const folders = new MountFolders({ data: `${folder.path}/node`, own: [] });
  await folders.claim(
    { path, given: path },
    { volume: 'v', kind: 'attached', mayCover: false, logger },
  );
  assert.deepEqual(folder.unsynced, []);
});

async function moveIn(root: string): Promise<void> {
  await claimOwnFolder(volumeIn(root), 'first', logger);
  await keepExcluded(volumeIn(root), logger);
}

function volumeIn(root: string): MountedVolume {
  const own = `${root}/volumes/state`;
  const places = { path: `${root}/state`, scratch: `${own}/scratch`, local: `${own}/excluded` };
  return { name: 'state', excluded: ['cache'], settings: NO_VOLUME_SETTINGS, ...places };
}
