// Tier: long

import assert from 'node:assert/strict';

import { findFreePorts } from '../../src/base/net/free-ports.ts';
import { Machines } from '../cluster/run/machines.ts';
import { addUser, AS_APP, MACHINE_VIEW, QUORLITE, SET_GROUP_PROGRAM } from './own-users.ts';
import { sh, volumeTests } from './volume-test.ts';

const test = volumeTests(
  import.meta.filename,
  'fusermount3 -V; perl -e 1; test -f /etc/fuse.conf; sqlite3 -version; setpriv --reuid 4321 true',
);

const CLOEXEC = 0o2000000;

test('without root or a user namespace, fusermount3 mounts, also after a kill', async () => {
  await using machines = await Machines.make(1);
  await addUser(machines);
  const on = (script: string) => sh(machines.path(0), script);
  await on(`${SET_GROUP_PROGRAM}; mkdir data; echo 1 > data/old; chown -R app: .
    touch ../fuse.conf; mount --bind ../fuse.conf /etc/fuse.conf
    mount --bind /bin/false "$(command -v unshare)"`);
  const [http, peer] = await findFreePorts(2);
  const options = `--http 127.0.0.1:${http} --peer 127.0.0.1:${peer} --restarts 0 \
    --volume data --volume 'more files' --exclude data/cache`;
  const run = (script: string) => on(`${AS_APP} ${QUORLITE} run ${options} -- sh -ec '${script}'`);
  await assert.rejects(
    on(`setpriv --no-new-privs ${AS_APP} ${QUORLITE} run ${options} -- true`),
    /Cannot mount a volume: fusermount3: .*NoNewPrivileges/,
  );
  const writes = `sqlite3 data/db "PRAGMA journal_mode = WAL; CREATE TABLE t AS SELECT 4"
    echo 2 > "more files/f"; echo 3 > data/cache; echo $PPID > pid; exec sleep 600`;
  const killed = run(writes);
  await Promise.race([killed, on('until test -s pid; do sleep 0.1; done')]);
  assert.equal(await on(`${AS_APP} ${QUORLITE} exec -- sh -c '${MACHINE_VIEW}'`), '0 4400 4500');
  await assert.rejects(on(`${QUORLITE} exec -- true`), /Run it as the node's user/);
  const attached = `${AS_APP} ${QUORLITE} volume create other --url 127.0.0.1:${http} >&2
    ${AS_APP} ${QUORLITE} volume mount other other -- sh -c 'echo 5 > other/f; cat other/f'`;
  assert.equal(await on(attached), '5');
  await Promise.all([assert.rejects(killed), on('kill -9 $(cat pid)')]);

  await on('echo user_allow_other > ../fuse.conf');
  const reads = `cat data/old more*/f data/cache; sqlite3 data/db "SELECT * FROM t"
    grep -c "$PWD.*allow_other" /proc/mounts`;
  assert.equal(await run(reads), '1\n2\n3\n4\n2');
  await assert.rejects(on(`${AS_APP} touch data/stray`), /Permission denied/);

  // Node marks the first 16 descriptors close-on-exec in any case, and six volumes take more.
  const flags = await on(`${AS_APP} ${QUORLITE} run ${options} $(seq -f '--volume v%g' 4) -- \
    sh -ec 'cd /proc/$(pgrep -P $PPID -f "mount(-process.ts|.js)")
      for one in $(find fd -lname /dev/fuse -printf "%f "); do grep ^flags fdinfo/$one; done'`);
  const closeOnExec = flags.match(/\d+/g)?.map((one) => (Number.parseInt(one, 8) & CLOEXEC) !== 0);
  assert.deepEqual(closeOnExec, [true, true, true, true, true, true]);
});
