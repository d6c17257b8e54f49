// Tier: long

import assert from 'node:assert/strict';

import { Machines } from '../cluster/run/machines.ts';
import { createVolumes, volumeCommand } from './attached-machines.ts';
import { logs, volumeTests } from './volume-test.ts';

const test = volumeTests(import.meta.filename, 'command -v setfattr');

/** A second run finds all these values in place. The truncation still sets the mtime. */
const SET = `chown 7:7 owner; chmod 640 mode; touch -h -d @1000 times
  setfattr -n user.a -v 1 xattr; perl -e 'truncate "size", 3 or die'
  setfattr -n system.posix_acl_access \
    -v 0sAgAAAAEABgD/////AgAEAAcAAAAEAAQA/////xAABAD/////IAAEAP////8= acl`;

const FILES = 'owner mode times xattr size acl';
const STAT = `stat -c '%n %a %z' ${FILES} setuid capable`;

test('a call that changes only the ctime does not wait, and the next mount has that', async () => {
  await using machines = await Machines.make(1);
  const node = machines.start(0, ['--log-file-calls'], null);
  await createVolumes(machines, ['shop']);
  const mounted = async (script: string): Promise<string[]> => {
    const words = ['mount', 'shop', 'shop', '--', 'sh', '-ec', `cd shop; ${script}`];
    const { code, stdout, stderr } = await volumeCommand(machines, 0, words).ended();
    assert.equal(code, 0, stderr);
    return stdout.trim().split('\n');
  };
  const before = await mounted(`touch ${FILES} setuid capable after; ${SET}; chmod 4755 setuid
    setfattr -n security.capability -v 0sAQAAAgAgAAAAAAAAAAAAAAAAAAA= capable; ${STAT}`);
  const after = await mounted(`touch -d @1 size; test ! -e BEGIN; chown 0 setuid capable
    perl -e 'open LOG, ">log"; syswrite LOG, "x"; chown 0, 0, "after"'
    ${SET}; test ! -e END; test size -nt times; ${STAT}`);
  await logs(node, /"END"/);
  const calls = node.stderr.slice(node.stderr.indexOf('"BEGIN"'));
  const waited = calls.matchAll(/"path":"(\w+)".*"waited"/g).map(([, path]) => path);
  assert.deepEqual(new Set(waited), new Set(['setuid', 'capable', 'after', 'log', 'size']));
  assert.deepEqual(
    after.filter((line) => before.includes(line)),
    [],
  );
  assert.match(after.join(), /setuid 755/);
  assert.deepEqual(await mounted(`${STAT}; getfattr -m - capable`), after);
});
