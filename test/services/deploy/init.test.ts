// Tier: service

// The units and the script of `quorlite init` under systemd. It needs `npm run build`.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

import { ROOT } from '../../../scripts/root.ts';
import { isolatedTest, run } from '../../fault/isolated.ts';
import { System } from './system.ts';

const LAUNCHER = '#!/bin/sh\nexec node /opt/quorlite/bin/quorlite.js "$@"';

async function exercise(system: System): Promise<void> {
  await system.sh('cd /run; quorlite init 127.0.0.1 --dir a; sh a/n1/install');
  await system.until('curl -sf --cacert /run/a/ca.crt https://127.0.0.1:4001/readyz');
  await system.sh('. /run/a/client.env; sh /run/a/n1/install; quorlite doctor cluster');
  await system.sh(`systemctl disable --now quorlite; mkdir /retired; mv /etc/quorlite /retired
    mv /var/lib/quorlite/data /etc/systemd/system/quorlite.service /retired`);

  await system.sh(`cd /run; quorlite init 127.0.0.1 --dir b --volume /srv/app/files \\
    --workdir /srv/app --proxy 8080=127.0.0.1:3000 -- \\
    sh -c 'echo "$0" > word; exec /opt/app/start' '$A 5% "b"'; sh b/n1/install`);
  const answer = await system.until('curl -sf -X POST 127.0.0.1:8080/first');
  assert.match(answer, /^user [1-9]\d*, capabilities 0: .*first$/);
  assert.equal(await system.sh('cat /srv/app/word'), '$A 5% "b"');
  await system.sh('systemctl restart quorlite');
  assert.match(await system.until('curl -sf 127.0.0.1:8080'), /first bye$/);
}

isolatedTest({
  file: import.meta.filename,
  name: 'the folders of init start a node, and an application on a volume, under systemd',
  own: 'processes',
  needs: 'test -c /dev/fuse; test -x /lib/systemd/systemd',
  scenario: async () => {
    run('ip', 'link', 'set', 'lo', 'up');
    await using system = new System();
    system.write('/etc/passwd', 'root:x:0:0::/:\n');
    system.write('/etc/group', 'root:x:0:\n');
    system.write('/etc/hosts', '127.0.0.1 localhost\n');
    system.write('/local/bin/node', readFileSync(process.execPath), 0o755);
    system.write('/local/bin/quorlite', LAUNCHER, 0o755);
    for (const name of ['bin/quorlite.js', 'package.json'])
      system.write(`/opt/quorlite/${name}`, readFileSync(join(ROOT, name)));
    system.write('/opt/app/start', readFileSync(join(import.meta.dirname, 'notes.py')), 0o755);
    system.write(
      '/etc/systemd/system/service.d/log.conf',
      '[Service]\nStandardOutput=append:/run/%N.log\n',
    );
    await system.boot();
    // This system has its own /dev, but no udev to give the device its usual mode.
    await system.sh('chmod 666 /dev/fuse');
    // PrivateDevices needs these.
    await system.sh('mkdir -p /dev/pts /dev/shm; ln -sf pts/ptmx /dev/ptmx');
    await exercise(system).catch(async (cause: unknown) => {
      throw new Error(await system.sh('tail -n 30 /run/*.log /dev/console || true'), { cause });
    });
  },
});
