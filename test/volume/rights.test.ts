// Tier: long

import assert from 'node:assert/strict';

import { ROOT } from '../../scripts/root.ts';
import { findFreePorts } from '../../src/base/net/free-ports.ts';
import { Machines } from '../cluster/run/machines.ts';
import { ACCESS_TOOLS } from './access.ts';
import { QUORLITE, SCRIPT } from './own-users.ts';
import { sh, VOLUME, volumeTests } from './volume-test.ts';

const NOBODY = 'setpriv --reuid 65534 --regid 65534 --clear-groups';

const test = volumeTests(
  import.meta.filename,
  `${ACCESS_TOOLS}; sqlite3 -version; ${NOBODY} unshare -Urm true`,
);

test('the command may run as another user, with the rights of a disk', async () => {
  await using machines = await Machines.make(1);
  await sh(
    machines.path(0),
    'chmod 755 ..; mkdir data; chown 65534 data; (umask 077; touch data/secret)',
  );
  const script = 'cd data; touch own; stat -c %u . own; cat secret || chown 0 own || echo refused';
  const { stdout } = await machines
    .start(0, VOLUME, [...NOBODY.split(' '), 'sh', '-c', script])
    .ended();
  assert.equal(stdout, '65534\n65534\nrefused\n');
});

test('without root, the package mounts for its command, or says at its start why not', async () => {
  await using machines = await Machines.make(1);
  const [http, peer] = await findFreePorts(2);
  // The user gets the package and a device of its own, whatever their rights on this machine are.
  await sh(
    machines.root,
    `chmod 755 .; chown 65534 m0; mkdir package devices; touch node
     mount --bind -o ro '${ROOT}' package; mount --bind '${process.execPath}' node
     mount -t tmpfs none devices; mknod -m 600 devices/fuse c 10 229
     mount --bind devices/fuse /dev/fuse`,
  );
  const run = (script: string) =>
    sh(
      machines.path(0),
      `${NOBODY} env -u NODE_COMPILE_CACHE -u TMPDIR ${QUORLITE} run \
       --http 127.0.0.1:${http} --peer 127.0.0.1:${peer} \
       --restarts 0 --volume data --volume more -- sh -ec '${script}'`,
    );
  await assert.rejects(run('true'), /Cannot mount a volume: .*denied.*as root.*sidecar/);
  await sh(machines.root, 'chmod 666 devices/fuse');
  await sh(
    machines.path(0, 'data'),
    `echo key > key; chown 65534:2000 key; chmod 440 key; setfacl -m u:1234:r key
     setfattr -n user.mime -v text key`,
  );
  await run(
    'echo 1 > more/f; sqlite3 data/a.db "PRAGMA journal_mode = WAL; CREATE TABLE t AS SELECT 2"',
  );
  const reads =
    'cat more/f; sqlite3 data/a.db "SELECT * FROM t"; id -u; grep CapEff /proc/self/status';
  assert.match(await run(reads), /^1\n2\n65534\nCapEff:\s+0+$/);

  const edits = 'setfacl -m g:65534:r data/key; cp -a data/key more; rsync -aAX more/key data/copy';
  const running = run(`${edits}; touch up; until test -e down; do sleep 0.1; done; cat more/job`);
  const exec = `${QUORLITE} exec -- mv more/f more/job`;
  await sh(machines.path(0), 'until test -e up; do sleep 0.1; done');
  const exported = await sh(
    machines.path(0),
    `${NOBODY} env -u NODE_COMPILE_CACHE ${QUORLITE} volume export out \
       --volume data --url http://127.0.0.1:${http}
     for f in out/{key,copy}; do echo $(getfacl -cn $f; getfattr --only-values -d $f); done`,
  );
  assert.deepEqual(exported.split('\n'), [
    'user::r-- user:1234:r-- group::--- group:65534:r-- mask::r-- other::--- text',
    'user::r-- group::r-- group:65534:r-- mask::r-- other::--- text',
  ]);
  await assert.rejects(sh(machines.path(0), exec), /Run it as the user 65534: runuser/);
  const closed = `mkdir -m 700 closed; m=$PWD; cd closed; ${NOBODY} env -u NODE_COMPILE_CACHE \
    $m/../node $m/${SCRIPT} exec --data $m/quorlite-data -- true`;
  await assert.rejects(sh(machines.path(0), closed), /Change to another directory/);
  await sh(machines.path(0), `${NOBODY} env -u NODE_COMPILE_CACHE ${exec}; touch down`);
  assert.equal(await running, '1');
});

test('the command gets all variables, and may be a program in its working volume', async () => {
  await using machines = await Machines.make(1);
  await sh(machines.path(0), 'cp -L "$(command -v printenv)" .');
  process.env['server.port'] = '80';
  const flags = ['--volume', '.', '--data', '../node', '--restarts', '0'];
  assert.equal(
    (await machines.start(0, flags, ['./printenv', 'server.port']).ended()).stdout,
    '80\n',
  );
});
