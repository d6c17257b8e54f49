// The numbers and layouts are those of linux/fuse.h. No test needs a mount.

import assert from 'node:assert/strict';
import { constants } from 'node:os';
import { test } from 'node:test';

import { unfilledFirstPage } from '../../src/sqlite/pages/first-page.ts';
import { ROOT } from '../../src/volume/core/protocol.ts';
import { Volume } from '../../src/volume/core/volume.ts';
import { FuseCalls } from '../../src/volume/fuse/calls.ts';
import { FuseRequest } from '../../src/volume/fuse/messages.ts';
import { Randomness, STREAM } from '../common/random.ts';
import { MemoryStore } from './memory-store.suite.ts';
import { memoryScratch } from './scratch.ts';

const OPCODE = {
  lookup: 1,
  forget: 2,
  getattr: 3,
  setattr: 4,
  readlink: 5,
  symlink: 6,
  mkdir: 9,
  unlink: 10,
  rmdir: 11,
  link: 13,
  open: 14,
  read: 15,
  write: 16,
  fsync: 20,
  flush: 25,
  init: 26,
  opendir: 27,
  readdir: 28,
  releasedir: 29,
  create: 35,
  ioctl: 39,
  fallocate: 43,
  rename2: 45,
};

/** Where `fuse_entry_out` and `fuse_attr_out` have their `fuse_attr`, and its fields. */
const ATTR_AT = { entry: 40, attr: 16 };
const ATTR = { size: 8, mtime: 32, mtimeNs: 52, mode: 60, links: 64, uid: 68, gid: 72 };
const ENTRY_BYTES = 128;
const DIRECT_IO = 1;
const KEEP_CACHE = 2;
const UNIQUE = 0x1234_5678_9abc_def0n;
const { EEXIST, EINVAL, ENOSYS, ENOTEMPTY, EOPNOTSUPP } = constants.errno;

/** A number has 32 bits, a bigint has 64, and a string ends with a zero. */
type Field = number | bigint | string | Buffer;

function pack(fields: readonly Field[]): Buffer {
  return Buffer.concat(
    fields.map((field) => {
      if (typeof field === 'string') return Buffer.from(`${field}\0`);
      if (typeof field === 'object') return field;
      const bytes = Buffer.alloc(8);
      bytes.writeBigInt64LE(BigInt(field));
      return typeof field === 'number' ? bytes.subarray(0, 4) : bytes;
    }),
  );
}

/** Sends requests of user 1000 and group 100 to an empty volume. */
class Mount {
  readonly #store = new MemoryStore();
  readonly #calls = new FuseCalls(
    new Volume(
      this.#store.start(() => 0),
      { scratch: memoryScratch(), excluded: null, nowNs: () => 0n },
    ),
    null,
  );

  get cache() {
    return this.#calls.cache;
  }

  async send(name: keyof typeof OPCODE, ino: number, fields: readonly Field[]) {
    const body = pack(fields);
    const bytes = pack([40 + body.length, OPCODE[name], UNIQUE, BigInt(ino), 1000, 100, 0n, body]);
    const steps = this.#calls.answer(new FuseRequest(bytes));
    let step = steps.next();
    while (step.done !== true)
      step = steps.next(await this.#store.handle(structuredClone(step.value)));
    return step.value;
  }

  async call(name: keyof typeof OPCODE, ino: number, ...fields: readonly Field[]) {
    const answered = await this.send(name, ino, fields);
    assert.ok(answered !== null);
    const reply = Buffer.from(answered.reply);
    assert.deepEqual([reply.readUInt32LE(0), reply.readBigInt64LE(8)], [reply.length, UNIQUE]);
    return {
      errno: 0 - reply.readInt32LE(4),
      body: reply.subarray(16),
      waits: answered.wait.mustWait,
    };
  }

  async create(name: string, parent = ROOT) {
    const { body } = await this.call('create', parent, 2, 0o100666, 0o022, 0, name);
    const ino = body.readUInt32LE(0);
    const handle = body.readBigInt64LE(ENTRY_BYTES);
    const write = (position: bigint, text: string) =>
      this.call('write', ino, handle, position, text.length, 0, 0n, 0n, Buffer.from(text));
    return { ino, handle, write };
  }

  /** Writes a SQLite file, which its sync makes a database. It stays open. */
  async createDatabase(name: string): Promise<void> {
    const { ino, handle } = await this.create(name);
    const page = Buffer.from(unfilledFirstPage(1));
    // SQLite begins a commit without a journal with a new change counter.
    for (const counter of [1, 2]) {
      for (const at of [24, 92]) page.writeUInt32BE(counter, at);
      await this.call('write', ino, handle, 0n, page.length, 0, 0n, 0n, page);
      await this.call('fsync', ino, handle, 0n);
    }
  }

  async inoOf(name: string): Promise<number> {
    return (await this.call('lookup', ROOT, name)).body.readUInt32LE(0);
  }

  /** Reads the root, with one request for each name. */
  async *names(): AsyncGenerator<string, void> {
    for (let offset = 0n; ;) {
      const { body } = await this.call('readdir', ROOT, 0n, offset, 63);
      if (body.length === 0) return;
      assert.equal(body.length, 32);
      offset = body.readBigInt64LE(8);
      yield body.toString('utf8', 24, 24 + body.readUInt32LE(16));
    }
  }

  async stat(ino: number, ...fields: readonly (keyof typeof ATTR)[]): Promise<number[]> {
    const { body } = await this.call('getattr', ino, 0n, 0n);
    return fields.map((field) => body.readInt32LE(ATTR_AT.attr + ATTR[field]));
  }
}

test('init takes only offered features, and never the write-back cache', async () => {
  const featuresFor = async (offered: number) =>
    (await new Mount().call('init', 0, 7, 38, 65_536, offered)).body.readUInt32LE(12);
  const atomicTruncation = 1 << 3;
  const writeBackCache = 1 << 16;
  assert.equal(await featuresFor(0), 0);
  assert.equal(await featuresFor(atomicTruncation | writeBackCache), atomicTruncation);
});

test('a new file belongs to its caller, and reads back what was written', async () => {
  const mount = new Mount();
  const { ino, handle, write } = await mount.create('größe');
  assert.equal(await mount.inoOf('größe'), ino);
  assert.equal((await write(2n, 'hello')).body.readUInt32LE(0), 5);
  assert.equal((await mount.call('read', ino, handle, 1n, 4)).body.toString(), '\0hel');
  assert.deepEqual(await mount.stat(ino, 'size', 'mode', 'uid', 'gid'), [7, 0o100644, 1000, 100]);
});

test('fsync and the close of a written file wait for a majority, but no write', async () => {
  for (const call of ['fsync', 'flush'] as const) {
    const mount = new Mount();
    const { ino, handle, write } = await mount.create('file');
    assert.equal((await write(0n, 'hello')).waits, false);
    assert.equal((await mount.call(call, ino, handle, 0n, 0n)).waits, true, call);
  }
});

test('setattr changes only the marked fields, also to a time before 1970', async () => {
  const mount = new Mount();
  const { ino } = await mount.create('file');
  const times = [1n, -5n, 3n, 4, 250, 6];
  const set = (valid: number) =>
    mount.call('setattr', ino, valid, 0, 0n, 9n, 0n, ...times, 0o100600, 0, 11, 12, 0);
  await set(0b101010);
  assert.deepEqual(await mount.stat(ino, 'size', 'mtime', 'mtimeNs'), [9, -5, 250]);
  assert.deepEqual(await mount.stat(ino, 'mode', 'uid', 'gid'), [0o100644, 11, 100]);
  await set(0b101);
  assert.deepEqual(await mount.stat(ino, 'mode', 'uid', 'gid'), [0o100600, 11, 12]);
});

test('fallocate only lengthens a file, and open truncates only with O_TRUNC', async () => {
  const mount = new Mount();
  const { ino, handle } = await mount.create('file');
  const allocate = (length: bigint, mode: number) =>
    mount.call('fallocate', ino, handle, 10n, length, mode, 0);
  await allocate(20n, 0);
  await allocate(5n, 0);
  await allocate(99n, 1);
  assert.equal((await allocate(5n, 3)).errno, EOPNOTSUPP);
  await mount.call('open', ino, 0o2, 0);
  assert.deepEqual(await mount.stat(ino, 'size'), [30]);
  await mount.call('open', ino, 0o1002, 0);
  assert.deepEqual(await mount.stat(ino, 'size'), [0]);
});

test('rename2 keeps, exchanges or replaces its target, by its flags', async () => {
  const mount = new Mount();
  const a = await mount.create('a');
  const b = await mount.create('bb');
  const rename = async (flags: number) => {
    const { errno } = await mount.call('rename2', ROOT, BigInt(ROOT), flags, 0, 'a', 'bb');
    return [errno, await mount.inoOf('a'), await mount.inoOf('bb')];
  };
  assert.deepEqual(await rename(1), [EEXIST, a.ino, b.ino]);
  assert.deepEqual(await rename(4), [EINVAL, a.ino, b.ino]);
  assert.deepEqual(await rename(2), [0, b.ino, a.ino]);
  assert.deepEqual(await rename(0), [0, 0, b.ino]);
});

test('links name their targets, and a directory with a file stays', async () => {
  const mount = new Mount();
  await mount.call('mkdir', ROOT, 0o777, 0o027, 'folder');
  const folder = await mount.inoOf('folder');
  assert.deepEqual(await mount.stat(folder, 'mode'), [0o40750]);
  const { ino } = await mount.create('file', folder);
  const { body } = await mount.call('link', ROOT, BigInt(ino), 'hard');
  assert.equal(body.readUInt32LE(ATTR_AT.entry + ATTR.links), 2);
  await mount.call('symlink', ROOT, 'soft', 'folder/file');
  const target = await mount.call('readlink', await mount.inoOf('soft'));
  assert.equal(target.body.toString(), 'folder/file');
  assert.equal((await mount.call('rmdir', ROOT, 'folder')).errno, ENOTEMPTY);
});

test("one open handle of a directory at a time uses the kernel's cache", async () => {
  const mount = new Mount();
  const open = async (flags: number): Promise<bigint> => {
    const { body } = await mount.call('opendir', ROOT, 0n);
    assert.equal(body.readUInt32LE(8), flags);
    return body.readBigInt64LE(0);
  };
  const first = await open(0b1010);
  await mount.call('releasedir', ROOT, await open(0b0010));
  await open(0b0010);
  await mount.call('releasedir', ROOT, first);
  await open(0b1010);
});

for (const call of ['unlink', 'rename2'] as const)
  test(`readdir gives each name once, to a reader that calls ${call} beside another`, async () => {
    const mount = new Mount();
    for (const name of ['a', 'b', 'c']) await mount.create(name);
    const seen: string[] = [];
    for await (const name of mount.names()) {
      assert.ok(seen.push(name) <= 5, seen.join());
      const fields = call === 'unlink' ? [name] : [BigInt(ROOT), 0, 0, name, `${name}2`];
      if (!name.startsWith('.')) await mount.call(call, ROOT, ...fields);
      await mount.names().next();
    }
    assert.deepEqual(seen.sort(), ['.', '..', 'a', 'b', 'c']);
  });

test('readers see each lasting name once, while others come and go', async () => {
  const mount = new Mount();
  const draw = new Randomness(1).stream(STREAM.client, 0);
  const present = new Set(['.', '..']);
  const newReader = () => ({
    names: mount.names(),
    lasting: new Set(present),
    seen: [] as string[],
  });
  const readers = [newReader(), newReader(), newReader()];
  const change = async (name: string, other: string): Promise<void> => {
    if (!present.has(name)) return void (await mount.create(name).then(() => present.add(name)));
    if (name === other || draw.percent(50)) await mount.call('unlink', ROOT, name);
    else {
      await mount.call('rename2', ROOT, BigInt(ROOT), 0, 0, name, other);
      present.add(other);
    }
    present.delete(name);
    for (const { lasting } of readers) lasting.delete(name);
  };
  for (let finished = 0; finished < 100;) {
    if (draw.percent(30)) await change(`f${draw.below(16)}`, `f${draw.below(16)}`);
    const reader = draw.pick(readers);
    const { done, value } = await reader.names.next();
    if (done !== true) {
      assert.ok(present.has(value), `${value} was deleted`);
      reader.seen.push(value);
      continue;
    }
    const { seen, lasting } = reader;
    assert.deepEqual(seen.filter((name) => lasting.has(name)).sort(), [...lasting].sort());
    Object.assign(reader, newReader());
    finished++;
  }
});

test('a file that tar unpacks waits only in its close', async () => {
  const mount = new Mount();
  const { ino, handle, write } = await mount.create('file');
  const calls = [await write(0n, 'hello')];
  for (const valid of [0b110000, 0b110, 0b1])
    calls.push(await mount.call('setattr', ino, valid, Buffer.alloc(84)));
  calls.push(await mount.call('flush', ino, handle, 0n, 0n));
  assert.deepEqual(
    calls.map(({ waits }) => waits),
    [false, false, false, false, true],
  );
});

test('only the journal of a database bypasses the cache, in all its handles', async () => {
  const mount = new Mount();
  const flagsOfNew = async (name: string) =>
    (await mount.call('create', ROOT, 2, 0o100666, 0o022, 0, name)).body.readUInt32LE(136);
  const flagsOfOld = async (name: string) =>
    (await mount.call('open', await mount.inoOf(name), 2, 0)).body.readUInt32LE(8);
  await mount.createDatabase('a.db');
  const expected = { 'a.db-journal': DIRECT_IO, 'a.db-wal': KEEP_CACHE, 'b-journal': KEEP_CACHE };
  for (const [name, flags] of Object.entries(expected))
    assert.deepEqual([await flagsOfNew(name), await flagsOfOld(name)], [flags, flags], name);
});

test('the secret name of a long WAL is found once, and no open drops the cache', async () => {
  const mount = new Mount();
  await mount.createDatabase('a.db');
  const { ino, handle } = await mount.create('a.db-wal');
  const flagsOfOpen = async () => (await mount.call('open', ino, 2, 0)).body.readUInt32LE(8);
  assert.equal(mount.cache.onStaging(ino), null);
  await mount.call('fallocate', ino, handle, 0n, 2n ** 24n, 0, 0);
  const name = String(mount.cache.onStaging(ino)?.name);
  assert.equal(await flagsOfOpen(), KEEP_CACHE);
  assert.equal(await mount.inoOf(name), ino);
  // Such a drop would also take the pages of a write that has not reached the mount yet.
  assert.equal(await flagsOfOpen(), KEEP_CACHE);
  assert.equal((await mount.call('lookup', ROOT, name)).errno, constants.errno.ENOENT);
});

test('a WAL that begins anew is reloaded once, and again when it has doubled', async () => {
  const mount = new Mount();
  await mount.createDatabase('a.db');
  const wal = await mount.create('a.db-wal');
  const jobAt = async ({ ino, handle }: typeof wal, mebibytes: number) => {
    await mount.call('fallocate', ino, handle, 0n, BigInt(mebibytes * 2 ** 20), 0, 0);
    return mount.cache.onStartWritten(ino);
  };
  assert.equal(await jobAt(wal, 1 / 4), null);
  const job = await jobAt(wal, 1);
  assert.equal(job?.kind, 'reload');
  assert.equal(await mount.inoOf(job.name), wal.ino);
  assert.equal(await jobAt(wal, 1.5), null);
  assert.deepEqual(await jobAt(wal, 2), job);
  assert.equal(await jobAt(wal, 33), null);
  assert.equal(await jobAt(await mount.create('other'), 1), null);
});

test('forget has no reply, and an unknown call is refused', async () => {
  const mount = new Mount();
  const { ino } = await mount.create('file');
  assert.equal(await mount.send('forget', ino, [1n]), null);
  const refusal = { errno: ENOSYS, body: Buffer.alloc(0), waits: false };
  assert.deepEqual(await mount.call('ioctl', ROOT), refusal);
});

test('readdir fits its reply, although a kernel with large pages offers more room', async () => {
  const mount = new Mount();
  const { ino } = await mount.create('file');
  for (let n = 0; n < 4000; n++)
    await mount.call('link', ROOT, BigInt(ino), String(n).padStart(255, 'x'));
  const first = await mount.call('readdir', ROOT, 0n, 0n, 4 * 2 ** 20);
  const entryBytes = 24 + 256;
  const offset = first.body.readBigInt64LE(first.body.length - entryBytes + 8);
  const rest = await mount.call('readdir', ROOT, 0n, offset, 4 * 2 ** 20);
  assert.equal(first.body.length + rest.body.length, 3 * 32 + 4000 * entryBytes);
});
