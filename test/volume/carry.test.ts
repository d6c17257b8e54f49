// Tier: long

import assert from 'node:assert/strict';
import { existsSync, mkdtempDisposableSync } from 'node:fs';
import { hostname, tmpdir } from 'node:os';

import { layoutOf } from '../../src/volume/mount/source-access.ts';
import { filesUnder } from '../../src/volume/mount/source-files.ts';
import { until } from '../cluster/nodes.ts';
import { poll } from '../cluster/poll.ts';
import { runProgram } from '../cluster/program.ts';
import { Machines } from '../cluster/run/machines.ts';
import { ACCESS_TOOLS, describeAccess, readersOf, SHARED_KEY } from './access.ts';
import { runHere } from './commands.ts';
import { IDLE, listed, logs, nextStart, sh, VOLUME, volumeTests } from './volume-test.ts';

const test = volumeTests(import.meta.filename, `${ACCESS_TOOLS}; sqlite3 -version`);

const FOLDER = `chmod 755 ..; mkdir -p ../archive data/{tmp/pids,shared}; cd data; ${SHARED_KEY}
  chown 1234:1234 tmp/pids; chmod 750 tmp/pids; cp -a key tmp/key; ln key link
  setfacl -m d:u:1234:rwx,d:o::- shared; setfacl -m u:7:- .
  odd=$'shared/-\\xff\\n \\\\101='; touch "$odd"; setfattr -n $'user.\\xfe=\\n' -v 0x000a "$odd"
  sqlite3 a.db 'CREATE TABLE t (a)'; setfattr -n user.empty a.db; chmod 444 a.db
  ln -s key symlink; setfattr -h -n trusted.t -v 1 symlink; touch program; chown 7 program
  setfattr -n security.capability -v 0x0100000200040000000000000000000000000000 program`;

/** Affects only the test's own mount namespace. */
const HIDE_TOOLS = 'for tool in /usr/bin/[gs]etfattr; do mount --bind /dev/null $tool; done';

test('directories, attributes and ACLs survive a move, a failover and the way back', async () => {
  await using machines = await Machines.make(3);
  const archive = `file://${machines.root}/archive`;
  await sh(machines.path(2), FOLDER);
  const original = await describeAccess(machines.path(2, 'data'));
  for (const at of [0, 1, 2])
    machines.start(at, [...VOLUME, '--exclude', 'data/tmp', '--archive', archive], IDLE);
  assert.equal(await nextStart(machines), 2);
  for (const name of ['key', 'tmp/key'])
    assert.equal(await readersOf(machines.path(2, 'data', name)), 'user');
  for (const name of ['data', 'data.before-quorlite'])
    assert.equal(await describeAccess(machines.path(2, name)), original);

  await sh(machines.path(2), 'rm data.before-quorlite/tmp/key');
  const replicated = await describeAccess(machines.path(2, 'data.before-quorlite'));
  await machines.kill(2);
  const next = await nextStart(machines);
  assert.equal(await describeAccess(machines.path(next, 'data')), replicated);

  const latest = ['volume', 'export', `${machines.root}/archived`, '--from', archive];
  await poll('the archive', async () => (await runHere(latest)).code === 0 || null);
  assert.equal(await describeAccess(`${machines.root}/archived`), replicated);

  const at = ['--at', await sh('/', 'sleep 1; date -u +%FT%T.%3NZ; sleep 1')];
  const url = ['--url', machines.url(next)];
  await sh(machines.path(next, 'data'), 'setfacl -Rb .; setfattr -x user.mime key');
  const restored = await runHere(['volume', 'restore', ...at, ...url]);
  assert.equal(restored.code, 0, restored.stderr);
  assert.equal(await describeAccess(machines.path(await nextStart(machines), 'data')), replicated);

  await sh(machines.root, 'mkdir out; setfacl -m d:g:2000:rwx out');
  const sources = { present: url, past: [...url, ...at] };
  for (const [name, source] of Object.entries(sources)) {
    const target = `${machines.root}/out/${name}`;
    const { code, stderr } = await runHere(['volume', 'export', target, ...source]);
    assert.equal(code, 0, stderr);
    assert.equal(await describeAccess(target), replicated);
  }
});

test('prepared folders become volumes, which a second application does not get', async () => {
  await using machines = await Machines.make(3);
  await sh(machines.path(1), 'install -d -m 700 -o 1234 data');
  await sh(machines.path(2), 'install -d -m 700 -o 1234 mail/{cur,new}');
  const flags = [...VOLUME, '--volume', 'mail'];
  for (const at of [0, 1, 2]) machines.start(at, flags, [...IDLE, `--port=${at}`]);
  const active = await nextStart(machines);
  const owners = await sh(machines.path(active), "stat -c '%n %a %u' data mail/*");
  assert.equal(owners, 'data 700 1234\nmail/cur 700 1234\nmail/new 700 1234');
  const standby = (active + 1) % 3;
  const isNoted = (folder: string) =>
    existsSync(machines.path(standby, folder, 'QUORLITE-VOLUME.txt'));
  await until('the note of the standby', () => isNoted('mail') || null);

  const startWiki = async (volume: string) => {
    await machines.kill(standby);
    return machines.start(standby, ['--volume', volume, '--volume', 'mail'], [...IDLE, 'wiki']);
  };
  await logs(
    await startWiki('wiki/data'),
    /belongs to another command.*runs one application.*wiki\/data=data/,
  );
  assert.ok(!isNoted('wiki/data'));
  await startWiki('wiki/data=data');
  await until('the note of the named folder', () => isNoted('wiki/data') || null);
});

test('without getfattr and setfattr, access does not widen', async () => {
  await using machines = await Machines.make(1);
  await sh(machines.path(0), `chmod 755 ..; mkdir data; cd data; ${SHARED_KEY}; ${HIDE_TOOLS}`);
  await logs(machines.start(0, VOLUME, IDLE), /data\/key in: it has an ACL.*packages attr/);
  await sh('/', 'umount /usr/bin/[gs]etfattr');
  await nextStart(machines);
  assert.equal(await readersOf(machines.path(0, 'data/key')), 'user');

  await sh(machines.root, `mkdir plain open; setfacl -m d:g:2000:rwx open; ${HIDE_TOOLS}`);
  for (const [name, mode] of Object.entries({ plain: '755', open: '700' })) {
    const target = `${machines.root}/${name}`;
    const { code, stderr } = await runProgram([
      'volume',
      'export',
      target,
      '--url',
      machines.url(0),
    ]);
    assert.equal(code, 1);
    assert.match(stderr, /key lacks system.posix_acl_access, user.mime/);
    assert.equal(await sh(target, 'stat -c %a . key'), `${mode}\n600`);
  }
});

test('the node warns of host names, of SQLite files as bytes, and of patterns', async () => {
  await using machines = await Machines.make(1);
  await sh(
    machines.path(0),
    `mkdir -p data/rabbit@${hostname()}; sqlite3 data/usual.db 'CREATE TABLE t (a)'
     sqlite3 data/small.db 'PRAGMA page_size = 1024; CREATE TABLE t (a)'`,
  );
  const node = machines.start(0, [...VOLUME, '--exclude', 'data/c[12].db', '--cache', 'tmp'], IDLE);
  await nextStart(machines);
  await sh(machines.path(0, 'data'), `touch x ${hostname()}x; mv x lock.${hostname()}`);
  await logs(node, /lock\..*--hostname/);
  assert.match(node.stderr, /rabbit@.*--hostname/);
  assert.equal(node.stderr.match(/same --hostname/g)?.length, 2);
  const status = await runProgram(['app', 'status', '--url', machines.url(0)]);
  assert.match(status.stdout, /rabbit@.* has the host name/);
  assert.match(node.stderr, /small\.db.*replicated as bytes/);
  assert.doesNotMatch(node.stderr, /usual\.db.*replicated as bytes/);
  assert.match(node.stderr, /c\[12\]\.db.*Brackets and braces match themselves/);
  assert.match((await listed(machines, 'run-setup'))[0].message, /cache tmp is in no volume/);
});

test('an attribute that is set between two walks of a large folder is found', async () => {
  using root = mkdtempDisposableSync(`${tmpdir()}/quorlite-carry-`);
  await sh(root.path, 'touch $(seq 1000 5100)');
  const bare = new Set<string>();
  const files = () => filesUnder(root.path, () => false);
  const count = async () => (await layoutOf(files(), bare))?.xattrs;
  assert.equal(await count(), 0);
  assert.equal(bare.size, 2);
  await sh(root.path, 'setfattr -n user.late -v 1 1001');
  assert.equal(await count(), 1);
  assert.equal(await count(), 1);
});

test('if no program shows ACLs, only an empty folder moves in', async () => {
  using root = mkdtempDisposableSync(`${tmpdir()}/quorlite-carry-`);
  await sh(root.path, `mkdir data; ${HIDE_TOOLS}; mount --bind /dev/null /bin/ls`);
  const layout = () => layoutOf(filesUnder(`${root.path}/data`, () => false));
  assert.equal(await layout(), null);
  await sh(root.path, 'touch data/file');
  await assert.rejects(layout(), /it may have an ACL.*packages attr/);
});
