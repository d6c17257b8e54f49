import assert from 'node:assert/strict';
import { test } from 'node:test';

import { type EvictionParts, Evictions } from './evictions.ts';
import { FuseReply, FuseRequest, OPENED } from './messages.ts';
import { OPCODE } from './opcodes.ts';

const INO = 7;
const THREAD = { job: 1, child: 2, application: 3 };

type Caller = keyof typeof THREAD;

/** A job that has turned to its only file. */
class Job {
  isDue = true;
  readonly evictions: Evictions;
  readonly #replies: string[] = [];
  readonly #handles = new Map<number, bigint>();
  /** All requests share it, as in the kernel thread. */
  readonly #bytes = Buffer.alloc(64);

  constructor() {
    const parts = {
      volume: { attributes: (ino: number) => ({ ino }) },
      mappings: { isMappable: () => true, beginEviction: () => this.isDue, endEviction: () => {} },
      reply: new FuseReply(null),
      send: (reply: Uint8Array) => this.#onReply(Buffer.from(reply)),
    };
    this.evictions = new Evictions(parts as unknown as EvictionParts, () => true);
    this.evictions.add(INO);
    assert.ok(this.evictions.takeJob() && this.evictions.next());
    this.evictions.lookUp('open', THREAD.job);
    this.evictions.lookUp('lock', THREAD.child);
    assert.deepEqual(this.call('child', 'open'), ['child keeps']);
  }

  /** Returns the replies that a call has caused, or null if it is for the volume. */
  call(caller: Caller, name: keyof typeof OPCODE): string[] | null {
    const bytes = this.#bytes;
    bytes.writeUInt32LE(OPCODE[name], 4);
    bytes.writeUInt32LE(THREAD[caller], 8);
    bytes.writeUInt32LE(INO, 16);
    bytes.writeUInt32LE(THREAD[caller], 32);
    bytes.writeBigUInt64LE(this.#handles.get(THREAD[caller]) ?? 1n, 40);
    return this.evictions.take(new FuseRequest(bytes)) ? this.#replies.splice(0) : null;
  }

  /** The same for the lookup of a name that never exists. */
  say(name: string): string[] {
    assert.throws(() => this.evictions.lookUp(name, THREAD.job), { errno: 'ENOENT' });
    return this.#replies.splice(0);
  }

  #onReply(reply: Buffer): void {
    const thread = reply.readUInt32LE(8);
    const caller = thread === THREAD.job ? 'job' : 'child';
    if (reply.length === 16) return void this.#replies.push(`${caller} returns`);
    this.#handles.set(thread, reply.readBigUInt64LE(16));
    const keeps = (reply.readUInt32LE(24) & OPENED.keepCache) !== 0;
    this.#replies.push(`${caller} ${keeps ? 'keeps' : 'drops'}`);
  }
}

test('Evictions drops pages only while an fsync has the lock of their file', () => {
  const job = new Job();
  assert.deepEqual(job.call('job', 'open'), []);
  for (const name of ['open', 'write', 'fsync', 'flush'] as const)
    assert.equal(job.call('application', name), null);
  assert.deepEqual(job.call('child', 'fsync'), ['job drops']);
  assert.deepEqual(job.say('opened'), ['child returns']);
  assert.deepEqual(job.say('unlocked'), []);
  assert.deepEqual(job.say('open'), []);
  assert.equal(job.evictions.next(), false);
});

test('Evictions drops nothing if the file was used while the fsync waited for its lock', () => {
  const job = new Job();
  job.call('job', 'open');
  job.isDue = false;
  assert.deepEqual(job.call('child', 'fsync'), ['child returns', 'job keeps']);
});

test('Evictions holds no call if the fsync comes first, or never', () => {
  const early = new Job();
  assert.deepEqual(early.call('child', 'fsync'), ['child returns']);
  assert.deepEqual(early.call('job', 'open'), ['job keeps']);
  const failed = new Job();
  failed.call('job', 'open');
  assert.deepEqual(failed.say('unlocked'), ['job keeps']);
});

test('Evictions gives the lock up if the job is killed', () => {
  const job = new Job();
  job.call('job', 'open');
  job.call('child', 'fsync');
  assert.deepEqual(job.call('job', 'release'), ['job returns', 'child returns']);
});

test('Evictions asks for no second job before the first has ended', () => {
  const { evictions } = new Job();
  evictions.add(INO + 1);
  assert.equal(evictions.takeJob(), false);
  assert.deepEqual([evictions.next(), evictions.next(), evictions.takeJob()], [true, false, false]);
  evictions.add(INO);
  assert.equal(evictions.takeJob(), true);
});
