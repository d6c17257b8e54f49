// Tier: long

import assert from 'node:assert/strict';

import { Machines } from '../cluster/run/machines.ts';
import { ACCESS_TOOLS, AS, describeAccess } from './access.ts';
import { IDLE, nextStart, sh, VOLUME, volumeTests } from './volume-test.ts';

const test = volumeTests(import.meta.filename, `${ACCESS_TOOLS}; sqlite3 -version; python3 -V`);

/** Prints what succeeds and what fails. The same calls on a disk give the right answers. */
const CALLS = `${AS}; exec 2>&1; set +e; umask 027; chmod 755 .
  echo key > key; chown 0:2000 key; chmod 600 key; setfacl -m u:1234:rw key
  as 1234 1234 cat key; as 99 2000 cat key
  chmod g-rw key; as 1234 1234 cat key; chmod g+r key; as 1234 1234 cat key; getfacl -n key
  setfattr -n user.empty key; setfattr -n user.bytes -v 0x00ff0a key; setfattr -n trusted.t -v 1 key
  setfattr -n other.name key; setfattr -x user.none key; getfattr -n user.none key
  as 1234 1234 getfattr -m - key; as 1234 1234 setfattr -n user.own key
  for call in '"user.empty", b"", 1' '"user.none", b"", 2' '"user.long", b"x" * 999'; do
    python3 -c "import os; os.setxattr('key', $call); print(os.getxattr('key', 'user.long'))"; done
  mkdir -m 2775 shared; setfacl -m d:u:1234:rwx,d:g::r,d:o::- shared; setfacl -k .
  mkdir shared/sub; touch shared/sub/file plain; ln -s file shared/sub/link
  as 1234 1234 touch shared/sub/own; mv plain shared; mv shared/sub moved
  sqlite3 shared/a.db 'CREATE TABLE t (a)'; setfattr -n user.db -v 1 shared/a.db
  mkdir simple; setfacl -m d:o::rwx simple; touch simple/file; setfacl -m o::r simple/file
  cp -a key stripped; setfacl -b stripped; cp -a key gone; rm gone; touch gone
  cp -a moved copied; echo cp $?; rsync -aAX key moved synced/; echo rsync $?
  n=0; for change in 'echo >> $0' ': > $0' 'truncate -s 1 $0' 'fallocate -l 9 $0' \\
      'chgrp 1234 $0' 'touch $0' 'setfacl -m u:7:r $0'; do for user in 0 1234; do
    f=id$((n++)); echo old > $f; chown 1234:2000 $f; chmod 6775 $f
    setfattr -n security.capability -v 0x0100000200040000000000000000000000000000 $f
    as $user $user sh -c "$change" $f; echo $user $change $(stat -c '%a %s' $f); done; done`;

test('attributes and ACLs behave as on a disk, in excluded files and after a kill', async () => {
  await using machines = await Machines.make(1);
  const flags = [...VOLUME, '--exclude', 'data/local'];
  machines.start(0, flags, IDLE);
  await nextStart(machines);
  await sh(machines.path(0), 'chmod 755 ..; mkdir -p plain data/stored data/local/in');
  const answers = await sh(machines.path(0, 'plain'), CALLS);
  assert.match(answers, /^key\ncat: key: Permission denied\n.*cp 0\nrsync 0/s);
  const expected = await describeAccess(machines.path(0, 'plain'));
  for (const folder of ['data/stored', 'data/local/in']) {
    assert.equal(await sh(machines.path(0, folder), CALLS), answers);
    assert.equal(await describeAccess(machines.path(0, folder)), expected);
  }
  // The attributes of that directory take several answers of the store.
  await sh(
    machines.path(0, 'data'),
    `cp -a local/in local/out; mv local/out published; mkdir many; touch many/{1..40}
     setfattr -n user.a -v $(printf %060000d 1) many/*`,
  );
  const beyond = 'setfattr -n user.b -v $(printf %06000d 1) data/many/1';
  await assert.rejects(sh(machines.path(0), beyond), /No space left/);
  await machines.kill(0);
  machines.start(0, flags, IDLE);
  await nextStart(machines);
  for (const folder of ['data/stored', 'data/local/in', 'data/published'])
    assert.equal(await describeAccess(machines.path(0, folder)), expected);
  const total = 'getfattr --only-values -n user.a data/many/* | wc -c';
  assert.equal(await sh(machines.path(0), total), '2400000');
});
