// Tier: long

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { connect } from 'node:net';
import { release } from 'node:os';
import { text } from 'node:stream/consumers';

import { closeLocksOn } from '../../src/volume/fuse/flush-need.ts';
import { until } from '../cluster/nodes.ts';
import { poll } from '../cluster/poll.ts';
import { Machines } from '../cluster/run/machines.ts';
import { createVolumes } from './attached-machines.ts';
import { addUser, AS_APP, QUORLITE } from './own-users.ts';
import { holds, processTests, sh, step } from './volume-test.ts';

const test = processTests(
  import.meta.filename,
  '/usr/bin/python3 -V; fusermount3 -V; perl -e 1; setpriv --reuid 4321 unshare -Ur true',
);

const PORT = { direct: 4000, proxy: 4001, http: 4002, peer: 4003 };
const SERVER = `/usr/bin/python3 ../package/test/volume/mappings.py ${PORT.direct}`;

/** Maps files in ways that hide them. All files are then closed, except `late` and `locked`. */
const PREPARE = `
maps = [map_without_descriptor(name) for name in ['closed', 'old', 'first', 'deleted', 'hidden']]
os.rename('old', 'renamed'); os.link('first', 'linked'); os.unlink('first'); os.unlink('deleted')
os.chmod('hidden', 0)
late = create('late')
locked = create('locked'); fcntl.lockf(locked, fcntl.LOCK_EX)`;

const STORE = `maps += [mmap.mmap(late, 0), mmap.mmap(locked, 0)]
for one in maps: one[0:1] = b'x'`;

const READ = `os.chmod('hidden', 0o600)
result = ' '.join(name for name in sorted(os.listdir()) if open(name).read() == 'x')`;

for (const way of ['root', 'a user namespace', 'fusermount3'])
  test(`with ${way}, an answer waits for the stores into all mappings`, async () => {
    await using machines = await Machines.make(1);
    await addUser(machines);
    if (way !== 'root') await sh(machines.path(0), 'chown -R app: .');
    if (way === 'fusermount3') await sh('/', 'mount --bind /bin/false "$(command -v unshare)"');
    const prefix = way === 'root' ? '' : AS_APP;
    await using node = await startNode(machines, prefix);
    assert.equal(await ask(PREPARE), 'done');
    assert.equal(await ask('result = is_locked(locked)'), 'True');
    assert.equal(await ask(STORE), 'done');
    await node.kill();
    await using _next = await startNode(machines, prefix);
    assert.equal(await ask(READ), 'closed hidden late linked locked renamed');
    await storeUnderLease();
  });

test('syncs, leases and idle files on one machine', async () => {
  await using machines = await Machines.make(1);
  await addUser(machines);
  await using nodes = new AsyncDisposableStack();
  let node = nodes.use(await startNode(machines, '', '--durability fsync'));
  const restart = async (flags = ''): Promise<void> => {
    await node.kill();
    node = nodes.use(await startNode(machines, '', flags));
  };

  await step(
    'with --durability fsync, msync keeps its stores, and an answer keeps all',
    async () => {
      assert.equal(await ask(PREPARE), 'done');
      assert.equal(await ask(STORE), 'done');
      await restart('--durability fsync');
      assert.equal(await ask(READ), 'closed hidden late linked locked renamed');
      const sync = `one = mmap.mmap(create('one'), 0); one[:] = b'y'; one.flush()`;
      assert.equal(await ask(sync, PORT.direct), 'done');
      await restart();
      assert.equal(await ask(`result = open('one').read()`), 'y');
    },
  );

  await step('an answer waits for the stores into a leased file', async () => {
    // This close waits for a flush, and its lease lasts until it returns.
    const close = `brief = create('brief'); lease(brief); os.write(brief, bytes(4096))
other = create('other'); os.read(other, 1); os.close(brief)`;
    assert.equal(await ask(`${close}; result = signals`), '[]');
    await storeUnderLease();
    await restart();
    assert.equal(await ask(`result = open('leased').read().count('y')`), '400');
  });

  await step('flushes leave idle files alone, and cover their next stores', async () => {
    const prepare = `names = list(map(str, range(20)))
maps = list(map(map_without_descriptor, names))
for one in maps: one[0] = b'a'
unmapped = create('unmapped'); os.read(unmapped, 1)`;
    assert.equal(await ask(prepare), 'done');
    const rest = () => untilIdle(`names + ['unmapped']`);
    await rest();
    const synced = closeLocksOn(release()) ? 'folder' : 'unmapped';
    assert.equal(await ask(`maps[0][0] = b'b'; os.fsync(${synced}); result = dirty_kb()`), '0');
    await rest();
    // The node does not know this process, and the read puts the page back without a store.
    const inChild = `stored, tell = os.pipe()
if os.fork() == 0:
    client.close()
    for one in maps: one[0] = one[0].upper()
    os.write(tell, b'.'); signal.pause()
os.read(stored, 1)`;
    assert.equal(await ask(inChild), 'done');
    await restart();
    const found = await ask(`result = ''.join(open(str(at)).read() for at in range(20))`);
    assert.equal(found, `B${'A'.repeat(19)}`);
  });

  await step('an idle file keeps the pages of a write that is on its way', async () => {
    assert.equal(await ask('result = read_after_stalled_write()'), 'b');
    await untilIdle(`['stalled']`);
  });

  await step('a lease is found while /proc/PID/fdinfo waits for the mount', async () => {
    // The thread that reads /proc starts meanwhile.
    assert.equal(await ask(`os.read(create('first'), 1)`), 'done');
    await untilIdle(`['first']`);
    const read = `file = create('events'); lease(file); read_in_epoll(file)`;
    // After the close, no later search can find the lease, which the mapping keeps.
    assert.equal(await ask(`${read}; os.close(file); os.fsync(folder); result = signals`), '[]');
  });
});

test('waiting calls cover earlier stores, and a failed flush lets no answer pass', async () => {
  await using machines = await Machines.make(1);
  await addUser(machines);
  await sh(
    machines.path(0),
    'mkdir quorlite-data; mount -t tmpfs -o size=400m,mode=700 none quorlite-data',
  );
  await using node = await startNode(machines, '');
  assert.equal(await ask('rename_during_write()'), 'done');
  const prepare = `db = sqlite3.connect('db', isolation_level=None)
db.executescript('PRAGMA journal_mode = WAL; PRAGMA synchronous = OFF; CREATE TABLE t (v)')
other = create('other'); one = mmap.mmap(create('one'), 0)`;
  assert.equal(await ask(prepare), 'done');
  const everywhere = ['os.fsync(folder)', 'db.execute("INSERT INTO t VALUES (1)")'];
  const locking = ['os.fsync(other)', 'os.rename("one", "two")', 'os.mkdir("new")'];
  for (const call of [...everywhere, ...(closeLocksOn(release()) ? [] : locking)])
    assert.equal(await ask(`one[0] += 1; ${call}; result = dirty_kb()`), '0', call);
  // The kernel maps a page without a read if an earlier handle has written or read it.
  for (const fill of ['file.write(bytes(4096))', 'file.truncate(1); file.read()']) {
    const store = `with open(${JSON.stringify(fill)}, 'w+b') as file: ${fill}
cached = mmap.mmap(os.open(file.name, os.O_RDWR), 0); cached[0] = 1`;
    assert.equal(await ask(`${store}; os.fsync(folder); result = dirty_kb()`), '0', fill);
  }
  // With many open files, /proc tells which are mapped. Each mapping here replaces the last.
  assert.equal(await ask('many = [create(str(at)) for at in range(20)]'), 'done');
  assert.equal(await ask('for file in many: os.read(file, 1)'), 'done');
  const mapEach = `result = 0
for file in many: last = mmap.mmap(file, 0); last[0] = 1; os.fsync(folder); result += dirty_kb()`;
  assert.equal(await ask(mapEach), '0');
  const truncate = `cut = mmap.mmap(other, 0); cut[0] = 1; os.truncate('other', 9000000)`;
  assert.equal(await ask(truncate), 'done');

  // The flusher's name for a file must not keep its space.
  await ask(`cut.close(); os.close(other); os.unlink('other')`);
  await holds(machines.path(0), 'test $(df --output=used -k data | tail -1) -lt 1000');

  const flusher = await sh('/', `pgrep -P ${node.pid} -f quorlite-flusher`);
  assert.equal(await ask(`one[0] += 1; os.kill(${flusher}, 9)`).catch(() => ''), '');
  await node.logs(/Cannot save writes made through mmap: the flusher has ended/);

  await node.logs(/flusher has ended.*Started the application/s);
  assert.equal(await ask(`one = mmap.mmap(create('one'), 0)`), 'done');
  await sh(
    machines.path(0),
    'mount -o remount,size=$(($(du -sm quorlite-data | cut -f1) + 40))m quorlite-data',
  );
  await poll('a refusal', async () => (await ask('one[0] ^= 1').catch(() => '')) === '' || null);
  await node.logs(/through mmap: writing one has failed with ENOSPC/);
});

test('a timer and copies at another node flush the stores of an attached volume', async () => {
  await using machines = await Machines.make(2);
  await addUser(machines);
  const on = (script: string) => sh(machines.path(0), script);
  for (const at of [0, 1]) machines.start(at, [], null);
  await createVolumes(machines, ['v']);
  const contained = `unshare --mount --pid --kill-child --mount-proc ${AS_APP} ${SERVER}`;
  const mounted = on(`${QUORLITE} volume mount v data -- sh -c 'chown app data; ${contained}'`);
  const direct = (code: string) => ask(code, PORT.direct);
  await poll('the server', () => direct('').catch(() => null));
  assert.equal(await direct(`one = mmap.mmap(create('one'), 0); one[0] = 1`), 'done');
  await poll('the timer', async () => (await direct('result = dirty_kb()')) === '0' || null);
  const download = async (volume: string) =>
    (await fetch(`${machines.url(1)}/volumes/${volume}/file?path=one`)).text();
  await direct(`one[:] = b'a'`);
  assert.equal(await download('v'), 'a');
  await direct(`one[:] = b'b'`);
  const fork = { method: 'POST', body: JSON.stringify({ volume: 'v', copy: 'copy' }) };
  const forked = await fetch(`${machines.url(1)}/volumes/fork`, fork);
  assert.ok(forked.ok, await forked.text());
  assert.equal(await download('copy'), 'b');
  await direct(`one[:] = b'c'; os._exit(0)`);
  await mounted;
  assert.equal(await download('v'), 'c');
  await holds('/', '! pgrep -f "quorlite-flushe[r]"');
});

/** Waits until a flush opens none of the files in a Python list. */
async function untilIdle(names: string): Promise<void> {
  const probe = `result = is_opened_by_flush(${names})`;
  await poll('idle files', async () => (await ask(probe)) === 'False' || null);
}

/** Leases a file with a mapping and one without, and checks that no flush signals the server. */
async function storeUnderLease(): Promise<void> {
  const map = `file = create('leased'); os.ftruncate(file, 400 * 8192); one = mmap.mmap(file, 0)`;
  assert.equal(await ask(`${map}; one[0] = 1`), 'done');
  // This lease comes after the first flushes of its file, and not during one.
  await untilIdle(`['leased']`);
  const steps = [
    'lease(file)',
    `plain = create('plain'); lease(plain); os.read(plain, 1)`,
    // These are more requests than the kernel sends at once.
    `one[::8192] = b'x' * 400`,
    `assert dirty_kb() == 0; one[::8192] = b'y' * 400`,
  ];
  for (const step of steps) assert.equal(await ask(`${step}; result = signals`), '[]', step);
}

function ask(code: string, port = PORT.proxy): Promise<string> {
  return text(connect(port, '127.0.0.1').end(code));
}

/** Starts a node with the server behind its proxy. */
async function startNode(machines: Machines, prefix: string, flags = '') {
  const line = `exec ${prefix} ${QUORLITE} run --volume data --proxy-wait 5m ${flags} \
    --http 127.0.0.1:${PORT.http} --peer 127.0.0.1:${PORT.peer} \
    --proxy 127.0.0.1:${PORT.proxy}=127.0.0.1:${PORT.direct} -- ${SERVER}`;
  const child = spawn('sh', ['-c', line], { cwd: machines.path(0), stdio: ['ignore', 1, 'pipe'] });
  const closed = new Promise((resolve) => child.on('close', resolve));
  let log = '';
  child.stderr?.setEncoding('utf8').on('data', (lines: string) => {
    log += lines;
    process.stderr.write(lines);
  });
  const logs = (pattern: RegExp) => until(String(pattern), () => pattern.exec(log));
  const kill = async (): Promise<void> => {
    child.kill('SIGKILL');
    await closed;
  };
  await logs(/proxy listens/);
  return { pid: child.pid, logs, kill, [Symbol.asyncDispose]: kill };
}
