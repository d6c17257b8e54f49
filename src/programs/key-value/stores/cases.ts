import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { NodeDisk } from '../../../base/disk/node-disk.ts';
import { decodeText, encodeText, NO_BYTES } from '../../../base/pure/bytes.ts';
import { CommandMachine } from '../../../replication/standalone/command-machine.ts';
import { newKey } from '../../../replication/standalone/kept-results.ts';
import { encodeJson } from '../formats.ts';
import { KEY_BYTES_MAX, VALUE_BYTES_MAX } from '../operations.ts';
import { memoryStore } from './memory.ts';
import { StoreState } from './state.ts';
import type { OpenStore, Store } from './store.ts';

/**
 * Returns the conformance tests for a `Store` implementation, as pairs of a name and a function
 * that work with any test runner. `open` must return an empty store for a new directory. A durable
 * store must still have its data when the same directory is reopened.
 *
 * @example
 * for (const [name, run] of storeCases(openMyStore)) test(name, run);
 */
export function storeCases(open: OpenStore): [name: string, run: () => Promise<void>][] {
  return Object.entries(CASES).map(([name, check]) => [name, () => run(open, check)]);
}

type Case = (member: Member, restart: () => Promise<Member>) => void | Promise<void>;

/**
 * The test cases. The first nine are named after those in go-craq's `storetest` package. A "dirty"
 * version in go-craq corresponds to an uncommitted log entry here.
 */
const CASES: Readonly<Record<string, Case>> = {
  BasicWriteCommitRead: (member) => {
    member.commit(member.append('hello', 'world'));
    assert.equal(member.read('hello'), 'hello@1=world');
  },
  ReadUnknownKey: ({ store, state }) => {
    assert.equal(store.get('unknown'), null);
    assert.equal(state.get('unknown').value, null);
  },
  ReadDirty: (member) => {
    member.commit(member.append('a', 'x'));
    const dirty = member.append('a', 'y');
    assert.equal(member.read('a'), 'a@1=x');
    member.commit(dirty);
    assert.equal(member.read('a'), 'a@2=xy');
  },
  ReadVersion: async (member, restart) => {
    member.commit(member.append('a', 'x'), member.append('a', 'y'));
    assert.equal((await restart()).state.versionOf('a'), 2);
  },
  ReadVersionUnknownKey: (member) => {
    member.commit(member.append('ab', 'x'));
    assert.deepEqual(
      ['a', 'AB', 'ab '].map((key) => member.state.versionOf(key)),
      [0, 0, 0],
    );
  },
  AllNewerCommitted: (member) => {
    const path = join(member.directory, 'transfer');
    const other = new Member(memoryStore(), member.directory);
    member.commit(member.append('a', 'x'));
    member.state.save(path);
    other.state.load(path);
    other.commit(other.append('a', 'y'), other.append('b', 'z'));
    other.state.save(path);
    member.state.load(path);
    member.commit(member.append('a', 'z'));
    assert.deepEqual(member.all(), ['a@3=xyz', 'b@1=z']);
  },
  AllNewerDirty: async (member, restart) => {
    const log = [member.append('a', 'x'), member.append('a', 'y'), member.append('b', 'z')];
    member.commit(...log.slice(0, 1));
    const again = await restart();
    assert.equal(again.state.applied, 1);
    again.commit(...log.slice(1));
    assert.deepEqual(again.all(), ['a@2=xy', 'b@1=z']);
  },
  AllDirty: async (member, restart) => {
    const log = [member.append('a', 'x'), member.append('a', 'y')];
    const again = await restart();
    assert.deepEqual(again.all(), []);
    again.commit(...log);
    assert.deepEqual(again.all(), ['a@2=xy']);
  },
  AllCommitted: (member) => {
    member.commit(member.append('b', ''), member.append('a', 'x'));
    member.append('c', 'dirty');
    assert.deepEqual(member.all(), ['a@1=x', 'b@1=']);
  },
  RepeatedRequest: async (member, restart) => {
    const entry = member.append('a', 'x');
    member.commit(entry);
    const again = await restart();
    again.commit(entry);
    assert.equal(again.read('a'), 'a@1=x');
    assert.equal(again.state.applied, 2);
  },
  KeyOrderAndRemoval: ({ store }) => {
    const keys = ['B', 'a', 'a/b', 'é', '\uFFFD', '😀'];
    store.write(new Map(keys.toReversed().map((key) => [key, encodeText(key)])));
    assert.deepEqual(store.keys('', 10), keys);
    assert.deepEqual(store.keys('a', 2), ['a/b', 'é']);
    store.write(new Map(['a', 'missing'].map((key) => [key, null])));
    assert.equal(store.get('a'), null);
    assert.deepEqual(store.keys('C', 10), keys.slice(2));
  },
  LargeAndBinary: ({ store }) => {
    const key = 'k'.repeat(KEY_BYTES_MAX + 16);
    const value = Buffer.alloc(2 * VALUE_BYTES_MAX, '00ff80', 'hex');
    store.write(new Map([[key, value]]).set('other', Buffer.alloc(value.length)));
    const found = store.get(key);
    store.get('other');
    assert.ok(
      value.equals(found ?? NO_BYTES),
      'get() returned wrong bytes, or a later call overwrote them',
    );
  },
};

async function run(open: OpenStore, check: Case): Promise<void> {
  const directory = mkdtempSync(join(tmpdir(), 'quorlite-store-'));
  const opened: Store[] = [];
  const start = async (): Promise<Member> => {
    await opened.pop()?.close();
    const store = await open(directory);
    opened.push(store);
    return new Member(store, directory);
  };
  try {
    const member = await start();
    await check(member, () => {
      member.state.persist();
      return start();
    });
  } finally {
    await opened.pop()?.close();
    rmSync(directory, { recursive: true, force: true });
  }
}

/**
 * A stand-in for a node that keeps its data in the `Store` under test. There is no replication, so
 * the test itself commits log entries.
 */
class Member {
  readonly store: Store;
  readonly directory: string;
  readonly state: StoreState;
  readonly #machine: CommandMachine;

  constructor(store: Store, directory: string) {
    this.store = store;
    this.directory = directory;
    this.state = new StoreState(store, { disk: new NodeDisk(), directory, versions: 'start' });
    this.#machine = new CommandMachine(this.state);
    this.#machine.onFatal = (error) => assert.fail(error);
  }

  /** Builds a log entry that appends `text` to a key's value, but does not commit it. */
  append(key: string, text: string): Uint8Array {
    const write = [{ kind: 'append', key, value: encodeText(text) }];
    const command = encodeJson({ compare: [], write, read: [] });
    this.#machine.stage({ key: newKey(), command, timeMs: 0, seed: NO_BYTES });
    return this.#machine.finish();
  }

  commit(...entries: readonly Uint8Array[]): void {
    for (const data of entries) {
      const index = this.state.applied + 1;
      this.#machine.apply([{ kind: 'normal', term: 1, index, data }], index);
    }
  }

  read(key: string): string {
    const { version, value } = this.state.get(key);
    return `${key}@${version}=${value && decodeText(value)}`;
  }

  all(): string[] {
    return this.state.page('').map(({ key }) => this.read(key));
  }
}
