// Tier: service

// The files of `npm run build:packages`. It needs x64, and the emulators of `platforms-install`.

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';

import { ROOT } from '../../scripts/root.ts';
import { isolatedTest, run } from '../fault/isolated.ts';
import { DOWNLOADS } from '../platforms/platform.ts';
import { MOUNTS, sh } from '../volume/volume-test.ts';

const PACKAGES = join(ROOT, 'build/packages');
const EMULATOR = join(DOWNLOADS, 'arm64/emulate');
const X64_EMULATOR = join(DOWNLOADS, 'emulator-x64/usr/bin/qemu-x86_64-static');

/** The kernel cannot start the arm64 file, so `process.execPath` must name the emulating script. */
const EMULATE = `echo "process.execPath = '$PWD/emulated'" > exec-path.cjs
cat > emulated <<END
#!/bin/sh
NODE_OPTIONS='--require $PWD/exec-path.cjs' exec '${EMULATOR}' '$PWD/arm64/quorlite' "\\$@"
END
chmod +x emulated`;

const START = `run --data node --volume data --cut-off 5m -- sh -ec 'cd data
  sqlite3 app.db "CREATE TABLE IF NOT EXISTS start (bytes);
    INSERT INTO start VALUES (randomblob(50000)); SELECT count(*) FROM start" >> starts
  echo $(cat starts)'`;

isolatedTest({
  file: import.meta.filename,
  name: 'a volume goes from the executable for x64 to that for arm64, and back',
  own: 'processes',
  needs: `${MOUNTS}; ip link set lo up`,
  scenario: async () => {
    using root = mkdtempDisposableSync(join(tmpdir(), 'quorlite-packages-'));
    process.env['CACHE_DIRECTORY'] = join(root.path, 'cache');
    assert.equal((await sh(PACKAGES, 'sha256sum -c SHA256SUMS')).match(/: OK/g)?.length, 4);
    for (const [name, debian] of Object.entries({ x64: 'amd64', arm64: 'arm64' }))
      await sh(
        root.path,
        `dpkg-deb -x '${PACKAGES}'/*_${debian}.deb ${name} &&
        tar -xf '${PACKAGES}/quorlite-linux-${name}.tar.gz' -C ${name} &&
        cmp ${name}/quorlite ${name}/usr/bin/quorlite`,
      );
    await sh(
      root.path,
      `x64/quorlite help --copy-to copied
      x64/quorlite help shop-compose.service | cmp - copied/deploy/containers/shop-compose.service
      for folder in copied */quorlite-doc */usr/share/doc/quorlite; do
        diff -r -x copyright -x THIRD-PARTY-NOTICES -x changelog.gz copied $folder
        test -x $folder/deploy/run/as-app
      done`,
    );
    await sh(root.path, `ip link set lo up; ${EMULATE}`);
    assert.equal(await sh(root.path, `x64/quorlite ${START}`), '1');
    // On a busy machine, the emulator needs more time than `sh` allows.
    const emulated = `cd "$0"; timeout -s KILL 10m ./emulated ${START}`;
    assert.equal(run('sh', '-ec', emulated, root.path), '1 2\n');
    assert.equal(await sh(root.path, `x64/quorlite ${START}`), '1 2 3');
  },
});

// This emulator crashes with the single executable on every processor, so Node runs the command.
test("on QEMU's default processor, a node names what is lacking and the remedy", () => {
  using root = mkdtempDisposableSync(join(tmpdir(), 'quorlite-packages-'));
  const command = [process.execPath, join(ROOT, 'bin/quorlite.js')];
  const serve = ['serve', '--data', 'node', '--http', '127.0.0.1:0'];
  const { status, stderr } = spawnSync(X64_EMULATOR, ['-cpu', 'qemu64', ...command, ...serve], {
    cwd: root.path,
    env: { QUORLITE_MACHINE: 'none' },
    encoding: 'utf8',
    timeout: 10 * 60_000,
    killSignal: 'SIGKILL',
  });
  assert.match(stderr, /this processor lacks SSE4\.1.*x86-64-v2 or host/s);
  assert.equal(status, 1);
});
