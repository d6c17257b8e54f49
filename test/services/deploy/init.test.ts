// Tier: service

// The units and the script of `quorlite init` under systemd. It needs `npm run build`.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

import { checkout } from '../../../scripts/release/checkout.ts';
import { ROOT } from '../../../scripts/root.ts';
import { isolatedTest, run } from '../../fault/isolated.ts';
import { releaseOf } from '../../releases/releases.ts';
import { System } from './system.ts';

const LAST_RELEASE = join(await checkout(releaseOf('0.5').commit), 'dist/cli/main.js');

const LAUNCHER = '#!/bin/sh\nexec node /opt/quorlite/bin/quorlite.js "$@"';

const RETIRE = `systemctl disable --now quorlite
  rm -rf /etc/quorlite /var/lib/quorlite /etc/systemd/system/quorlite.service*`;

const ON_SOCKET = `require('http')
  .createServer((_, answer) => answer.end(JSON.stringify(process.env)))
  .listen('/var/lib/quorlite-app/socket')`;

async function exercise(system: System): Promise<void> {
  for (const form of [onlySql, sharedUser, ofLastRelease, copiedUnit, ownUser, forContainers]) {
    await form(system);
    await system.sh(RETIRE);
  }
}

async function onlySql(system: System): Promise<void> {
  await system.sh('cd /run; quorlite init 127.0.0.1 --dir a; sh a/n1/install');
  await system.until('curl -sf --cacert /run/a/ca.crt https://127.0.0.1:4001/readyz');
  await system.sh('. /run/a/client.env; sh /run/a/n1/install; quorlite doctor cluster');
  await system.sh(`cd /run; mkdir -p /etc/default '/5% $a'; echo KEPT=1 > /etc/default/quorlite
    KEY=' a"$b\\ #' quorlite init --dir a --archive 'file:///5%25 $a/b' --pass-env KEY
    sh a/update-1/n1/install; test ! -e '/5% $a/b'; mount -t tmpfs none '/5% $a'
    sh a/update-1/n1/install; systemctl restart quorlite`);
  const variables = await system.sh('cat /proc/$(systemctl show -P MainPID quorlite)/environ');
  assert(variables.includes('KEPT=1\0KEY= a"$b\\ #\0'), variables);
  await system.until('quorlite archive list | grep main');
}

async function sharedUser(system: System): Promise<void> {
  await system.sh(`cd /run; quorlite init 127.0.0.1 --dir b --volume /srv/app/files \\
    --workdir /srv/app --proxy 8080=127.0.0.1:3000 -- \\
    sh -c 'echo "$0" > word; exec /opt/app/start' '$A 5% "b"'; sh b/n1/install`);
  const answer = await system.until('curl -sf -X POST 127.0.0.1:8080/first');
  assert.match(answer, /^user [1-9]\d*, capabilities 0: .*first$/);
  assert.equal(await system.sh('cat /srv/app/word'), '$A 5% "b"');
  await system.sh('systemctl restart quorlite');
  assert.match(await system.until('curl -sf 127.0.0.1:8080'), /first bye$/);
}

/** The folder, the script and the unit are those of release 0.5. */
async function ofLastRelease(system: System): Promise<void> {
  const line = '127.0.0.1 --volume /srv/old/files --workdir /srv/old --proxy 8080=127.0.0.1:3000';
  const words = ['init', '--dir', system.pathOf('/c'), ...line.split(' '), '--', '/opt/app/start'];
  run(process.execPath, LAST_RELEASE, ...words);
  await system.sh('sh /c/n1/install');
  await system.until('curl -sf -X POST 127.0.0.1:8080/kept');
  assert.match(await system.sh('quorlite status'), /serving on n1/);
  assert.match(await system.sh('quorlite doctor node'), /only the command will see it/);
  assert.match(await system.sh('quorlite exec -- ls /srv/old/files'), /notes\.db/);
  assert.equal(await system.sh('quorlite exec -- printenv HOME'), '/var/lib/quorlite');
  await system.sh('quorlite init --dir /c --renew; sh /c/update-1/n1/install');
  await system.sh('systemctl stop quorlite; cd /operator; quorlite recover --yes');
  assert.match(await system.until('curl -sf 127.0.0.1:8080'), /kept/);
  assert.equal(await system.sh('find /var/lib/quorlite -user root'), '');
}

/** The unit is the one that release 0.5 offered for copying. */
async function copiedUnit(system: System): Promise<void> {
  const unit = `${releaseOf('0.5').commit}:deploy/run/quorlite-run.service`;
  system.write('/etc/systemd/system/quorlite.service', run('git', '-C', ROOT, 'show', unit));
  system.write(
    '/etc/quorlite/quorlite.toml',
    'data = "/var/lib/app/node"\nvolume = ["/var/lib/app/files"]\n',
  );
  await system.sh('useradd app; systemctl daemon-reload; systemctl start quorlite');
  await system.until('curl -sf -X POST 127.0.0.1:3000/first');
  await system.sh('systemctl restart quorlite');
  assert.match(await system.until('curl -sf 127.0.0.1:3000'), /first bye$/);
}

async function ownUser(system: System): Promise<void> {
  system.write('/opt/app/server.cjs', ON_SOCKET);
  await system.sh(`cd /run; echo GREETING=hello > app.env; useradd --uid 2000 --user-group shop
    quorlite init 127.0.0.1 --dir d --app-user shop --app-env app.env --volume /srv/shop/files \\
      --proxy 443=unix:/var/lib/quorlite-app/socket -- node /opt/app/server.cjs`);
  await assert.rejects(system.sh('sh /run/d/n1/install'), /--app-ids 2000:2000/);
  await system.sh(
    'userdel shop; sed -i /^shop:/d /etc/group; sh /run/d/n1/install; sh /run/d/n1/install',
  );
  const variables = JSON.parse(await system.until('curl -sf 127.0.0.1:443'));
  assert.deepEqual(
    [variables.USER, variables.GREETING, variables.KEY],
    ['shop', 'hello', undefined],
  );
}

async function forContainers(system: System): Promise<void> {
  await system.sh('cd /run; quorlite init 127.0.0.1 --dir e --containers; sh e/n1/install');
  await system.sh(
    'quorlite volume create wiki; quorlite volume mount wiki /srv/wiki -- touch /srv/wiki/page',
  );
  const plugin = '--unix-socket /run/docker/plugins/quorlite.sock localhost/VolumeDriver.Mount';
  const { Mountpoint } = JSON.parse(
    await system.sh(`curl -s ${plugin} -d '{"Name":"wiki","ID":"a"}'`),
  );
  assert.equal(await system.sh(`ls ${Mountpoint}`), 'page');
}

isolatedTest({
  file: import.meta.filename,
  name: 'the folders of init start a node, and an application on a volume, under systemd',
  own: 'processes',
  needs: 'test -c /dev/fuse; test -x /lib/systemd/systemd',
  scenario: async () => {
    run('ip', 'link', 'set', 'lo', 'up');
    await using system = new System();
    system.writeBasics();
    system.write('/local/bin/node', readFileSync(process.execPath), 0o755);
    system.write('/local/bin/quorlite', LAUNCHER, 0o755);
    for (const name of ['bin/quorlite.js', 'package.json'])
      system.write(`/opt/quorlite/${name}`, readFileSync(join(ROOT, name)));
    system.write('/opt/app/start', readFileSync(join(import.meta.dirname, 'notes.py')), 0o755);
    await system.boot();
    // This system has its own /dev, but no udev to give the device its usual mode.
    await system.sh('chmod 666 /dev/fuse');
    await exercise(system).catch(async (cause: unknown) => {
      throw new Error(await system.sh('tail -n 30 /run/*.log /dev/console || true'), { cause });
    });
  },
});
