import assert from 'node:assert/strict';
import { getEventListeners, once } from 'node:events';
import { Readable } from 'node:stream';
import { test } from 'node:test';

import { SYSTEM_CLOCK, SystemRandom } from '../base/system/system.ts';
import type { DatabaseRegistry } from '../cluster/local/registry.ts';
import type { UserDirectory } from '../cluster/users/directory.ts';
import type {
  Backup,
  BackupRequest,
  ReadRequest,
  Reply,
  WriteRequest,
} from '../database/requests/request.ts';
import { backupOf } from '../sdk/api/backup.ts';
import { KeysByDatabase } from '../sdk/api/idempotency-keys.ts';
import { DEFAULTS } from '../sdk/api/options.ts';
import { Quorlite } from '../sdk/api/quorlite.ts';
import { createRowsWriter } from '../sqlite/result/create-writer.ts';
import { formatFromNumber } from '../sqlite/result/format.ts';
import { NodePort } from './node-port.ts';

/**
 * A database stub that reports one changed row for every statement. It leaves a transaction open
 * whenever the request allows that.
 */
class FakeDatabase {
  /** A short description of each request received. */
  readonly asked: string[] = [];
  #count = 0;

  execute(request: WriteRequest): Promise<Reply> {
    return this.#answer('execute', request);
  }

  query(request: ReadRequest): Promise<Reply> {
    request.caller?.onDisconnect(() => {});
    return this.#answer(`query ${request.level}`, request);
  }

  backup({ caller }: BackupRequest): Promise<Backup> {
    caller?.onDisconnect(() => {});
    return Promise.resolve({ index: 1, servedBy: '', pieces: Readable.from(['data']) });
  }

  onlyReads(): boolean {
    return true;
  }

  async remove(id: string): Promise<void> {
    this.asked.push(`remove ${id}`);
  }

  abandon(transaction: string): void {
    this.asked.push(`abandon ${transaction}`);
  }

  #answer(how: string, { work, transaction, mayStayOpen }: ReadRequest | WriteRequest) {
    const texts = work.statements.map(({ sql }) => sql.trim()).join('; ');
    this.asked.push(`${how} ${transaction ?? '-'}: ${texts}`);
    const writer = createRowsWriter(formatFromNumber(work.format));
    for (const _ of work.statements)
      writer.changes({ changed: true, lastInsertId: 1n, rowsAffected: 1, seconds: 0 });
    const index = ++this.#count;
    const open = mayStayOpen === true ? `t${index}` : null;
    return Promise.resolve({ body: writer.finish(), index, servedBy: '', transaction: open });
  }
}

function open(): { readonly db: Quorlite; readonly port: NodePort; readonly asked: string[] } {
  const database = new FakeDatabase();
  const databases = { find: () => Promise.resolve(database) } as unknown as DatabaseRegistry;
  const port = new NodePort(databases, {
    name: 'main',
    forward: true,
    clock: SYSTEM_CLOCK,
    keys: new KeysByDatabase(new SystemRandom()),
    users: {} as unknown as UserDirectory,
    evacuate: async (id) => void database.asked.push(`evacuate ${id}`),
    stop: () => Promise.resolve(),
  });
  return { db: new Quorlite(port, DEFAULTS), port, asked: database.asked };
}

test('cluster.remove() moves the application off the node first', async () => {
  const { db, asked } = open();
  await db.cluster.remove('n2');
  assert.deepEqual(asked, ['evacuate n2', 'remove n2']);
});

test('a transaction sends the token from the last reply, and reads via execute()', async () => {
  const { db, asked } = open();
  await db.transaction(async (tx) => {
    await tx.execute`INSERT INTO t VALUES (1)`;
    await tx.query`SELECT 1`;
  });
  assert.deepEqual(asked, [
    'execute -: BEGIN IMMEDIATE; INSERT INTO t VALUES (1)',
    'execute t1: SELECT 1',
    'execute t2: COMMIT',
  ]);
  assert.equal(db.index, 3);
});

test('a transaction is rolled back when its callback throws', async () => {
  const { db, asked } = open();
  const failing = db.transaction(async (tx) => {
    await tx.execute`INSERT INTO t VALUES (1)`;
    throw new Error('no');
  });
  await assert.rejects(failing, /no/);
  assert.deepEqual(asked.slice(1), ['abandon t1']);
});

test('a read-only transaction sends only queries, without BEGIN or SAVEPOINT', async () => {
  const { db, asked } = open();
  await db.transaction(
    async (tx) => {
      await tx.query('SELECT 1', [], { level: 'linearizable' });
      await tx.transaction((inner) => inner.query`SELECT 2`);
    },
    { readOnly: true },
  );
  assert.deepEqual(asked, [
    'query linearizable -: SELECT 1',
    'query weak t1: SELECT 2',
    'abandon t2',
  ]);
});

test('a finished query leaves no listener on its abort signal', async () => {
  const { signal } = new AbortController();
  await open().db.query('SELECT 1', [], { signal });
  assert.equal(getEventListeners(signal, 'abort').length, 0);
});

test('a backup listens to its abort signal only until its stream closes', async () => {
  const { signal } = new AbortController();
  const { pieces } = await open().port.backup(backupOf({ signal }, 1000));
  assert.equal(getEventListeners(signal, 'abort').length, 1);
  await once(pieces.resume(), 'close');
  assert.equal(getEventListeners(signal, 'abort').length, 0);
});
