import assert from 'node:assert/strict';
import { test } from 'node:test';

import { WaitingCaller } from '../../base/pure/caller.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import { silentLogger } from '../../base/pure/logger.ts';
import { SYSTEM_CLOCK } from '../../base/system/system.ts';
import { dropDatabase, makeDatabase, type MakingParts, type Source } from './making.ts';

const NEW_ID = 3;
const RENAME: Source = {
  name: 'shop',
  replaces: 2,
  like: 2,
  write: () => Promise.resolve(1),
  isMove: true,
  isForeign: false,
};

/** A stub node and catalog for creating a database. By default, replication never finishes. */
class Fixture {
  isOldClosed = false;
  /** The number of catalog transactions so far. */
  changes = 0;
  #polls = 0;
  readonly #group = {
    caughtUp: () => Promise.resolve(),
    status: () => ({ databaseBytes: 4096 }),
    leader: () => null,
    close: () => {
      const wasOpen = !this.isOldClosed;
      this.isOldClosed = true;
      return Promise.resolve(wasOpen);
    },
    reopen: (by: number | null) => {
      if (by === NEW_ID) this.isOldClosed = false;
      return Promise.resolve();
    },
  };
  readonly parts = {
    clock: SYSTEM_CLOCK,
    node: {
      incarnation: 'a',
      members: [{ id: 'a' }],
      found: () => Promise.resolve(),
      lacksNodes: () => false,
      replicated: (): number => (this.#polls++ < 10 ? 0 : assert.fail('the wait does not end')),
    },
    table: {
      change: () => {
        this.changes++;
        return Promise.resolve({ rowsAffected: 1, lastInsertRowid: NEW_ID });
      },
    },
    followed: { get: () => ({ record: { name: null, maker: 'a' }, group: this.#group }) },
    logger: silentLogger,
    making: new Set(),
    catchUp: () => Promise.resolve(),
    isStopped: () => false,
  };

  /** Simulates a lost leader: `catchUp` times out once two catalog transactions have run. */
  loseLeader(): void {
    const timeout = new QuorliteError('timeout', 'the leader did not respond');
    this.parts.catchUp = () => (this.changes < 2 ? Promise.resolve() : Promise.reject(timeout));
  }

  make(source = RENAME): Promise<number> {
    return makeDatabase(this.parts as unknown as MakingParts, source);
  }
}

test('makeDatabase() reopens the old database if replication times out', async ({ mock }) => {
  let nowMs = 0;
  mock.method(performance, 'now', () => (nowMs += 50_000));
  const fixture = new Fixture();
  await assert.rejects(fixture.make(), { code: 'timeout' });
  assert.equal(fixture.isOldClosed, false);
});

test('makeDatabase() stops waiting for replication when the node stops', async () => {
  const fixture = new Fixture();
  fixture.parts.isStopped = () => true;
  await assert.rejects(fixture.make(), { code: 'stopping' });
});

test('makeDatabase() stops waiting for replication when the client disconnects', async () => {
  const caller = new WaitingCaller();
  const made = new Fixture().make({ ...RENAME, caller });
  caller.leave();
  await assert.rejects(made, /cancelled/);
});

test('makeDatabase() succeeds once committed, even if the local catalog lags', async () => {
  const fixture = new Fixture();
  fixture.parts.node.replicated = () => 1;
  fixture.loseLeader();
  assert.equal(await fixture.make(), NEW_ID);
});

test('makeDatabase() reports the original error if the cleanup fails too', async () => {
  const fixture = new Fixture();
  fixture.parts.node.lacksNodes = () => true;
  fixture.loseLeader();
  await assert.rejects(fixture.make(), { code: 'unavailable' });
});

test('dropDatabase() needs no leader of the database if the cluster has one node', async () => {
  const { parts } = new Fixture();
  const drop = (): Promise<void> => dropDatabase(parts as unknown as MakingParts, 2);
  const error = new QuorliteError('no-leader', 'leader not found');
  parts.followed.get().group.close = () => Promise.reject(error);
  await drop();
  parts.node.members.push({ id: 'b' });
  await assert.rejects(drop(), error);
});
