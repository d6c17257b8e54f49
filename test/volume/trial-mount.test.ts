// Tier: long

import assert from 'node:assert/strict';
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';

import { removeDeadMounts } from '../../src/volume/mount/mounts.ts';
import { MAIN } from '../cluster/program.ts';
import { processTests, sh } from './volume-test.ts';

const test = processTests(import.meta.filename);

/** Replaces `mount` by one that succeeds, but passes neither the subtype nor the source on. */
const FORGETFUL_MOUNT = `cp "$(command -v mount)" real
  cat > forgetful <<END
#!/bin/sh
for folder; do :; done
exec $PWD/real -n -i -t fuse -o fd=3,rootmode=40000,user_id=0,group_id=0 none "\\$folder"
END
  chmod +x forgetful; mount --bind forgetful "$(command -v mount)"`;

test('doctor and run refuse a mount that the node would not find, and move no file', async () => {
  using root = mkdtempDisposableSync(`${tmpdir()}/quorlite-trial-`);
  await sh(root.path, `mkdir data; touch data/file; ${FORGETFUL_MOUNT}`);
  for (const words of [
    'doctor node --volume data -- true',
    'doctor node --volume-plugin plugin.sock',
    'run --volume data -- true',
  ]) {
    const output = await sh(root.path, `! '${process.execPath}' '${MAIN}' ${words} 2>&1`);
    assert.match(output, /mountinfo\s+shows\s+no\s+volume/, words);
  }
  assert.equal(await sh(root.path, 'ls data'), 'file');
});

test('removeDeadMounts() removes a mount of release 0.6 that has no subtype', async () => {
  using root = mkdtempDisposableSync(`${tmpdir()}/quorlite-trial-`);
  await sh(
    root.path,
    `mkdir data; touch data/file; exec 3<>/dev/fuse
     mount -n -i -t fuse -o fd=3,rootmode=40000,user_id=0,group_id=0 quorlite:data:7 data`,
  );
  await removeDeadMounts(`${root.path}/data`);
  assert.equal(await sh(root.path, 'ls data'), 'file');
});
