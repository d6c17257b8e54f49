/** Scripts that end a tenure at chosen points of a volume's commits. The next tenure checks all. */

import { assert, must } from '../../../src/base/pure/assert.ts';
import { Shipper } from '../../../src/volume/store/shipper.ts';
import { inodeAt } from '../../volume/folder.ts';
import type { Recording } from '../../volume/recording.ts';
import { commitUnannounced, insertOf, TABLE } from '../../volume/sqlite-program.ts';
import { append, type Program } from '../blobs/programs.ts';
import type { BlobScene } from '../blobs/scene.ts';
import { intercept } from '../intercept.ts';
import { VOLUME } from '../volume/folders.ts';

/** With this delay, all changes of a program are in the queue together. */
const BACKLOG_MS = 100;

/** A database that shrinks when its rows are deleted. */
const SHRINKING = `PRAGMA auto_vacuum = 1; PRAGMA journal_mode = WAL; ${TABLE}`;

const MANY_ROWS = insertOf({ rows: 15, bytes: 3000 });
const ONE_ROW = insertOf({ rows: 1, bytes: 10 });

/** With `fsync`, the tenure ends after each transaction of a backlog in turn. */
export async function cutBacklog(scene: BlobScene): Promise<void> {
  await scene.run(append('log', 100), sqlOn('wal.db', `PRAGMA journal_mode = WAL; ${TABLE}`));
  await scene.pause(1000);
  using _backlog = intercept(Shipper.prototype, 'add', (add) => {
    return function (this: Shipper<{ bytes: number }>, shipment): void {
      void this.pause(BACKLOG_MS);
      add.call(this, shipment);
    };
  });
  for (let last = 1; ; last++) {
    const { store } = (await scene.copy()).parts;
    let stored = 0;
    using _cut = intercept(store.account, 'onSent', (onSent) => (bytes) => {
      onSent.call(store.account, bytes);
      if (++stored !== last) return;
      // The pause keeps the next transaction back, while the gate learns that this one is stored.
      void store.pause(BACKLOG_MS);
      scene.world.clock.after(1, () => store.close());
    });
    await scene.run(commitAndLog);
    await scene.pause(1000);
    if (stored < last) return;
    scene.world.count('volume backlogs cut');
  }
}

/** A volume with `fsync` becomes `strict`. No call may then return before a majority has it. */
export async function becomeStrict(scene: BlobScene): Promise<void> {
  await scene.run(append('log', 100));
  const { parts, idle } = await scene.copy();
  parts.store.waits.becomeStrict();
  must(idle, () => 'The copy is busy').onStrict();
  await scene.run(append('log', 100), append('log', 100));
  await scene.reread();
}

/** The durability that a volume of `run` stores outlasts its holder, and ends with `strict`. */
export async function storeDurability(scene: BlobScene): Promise<void> {
  const set = async (durability: 'strict' | 'fsync'): Promise<void> =>
    scene.insist(await scene.passive(), `set ${durability}`, async ({ node }) =>
      (await node.application.share()).volumes.management.set(VOLUME, { durability }),
    );
  /** Only with `fsync` does a close return while nothing is sent. */
  const expectMount = async (expected: 'strict' | 'fsync'): Promise<void> => {
    const { machine, store } = (await scene.copy()).parts;
    await machine.ask(async () => void store.pause(2000));
    const startedMs = scene.world.now;
    await scene.run(append('log', 100));
    const found = scene.world.now - startedMs < 1000 ? 'fsync' : 'strict';
    if (found !== expected) scene.world.violate('volume', `calls wait as with ${found}`);
    await scene.pause(3000);
  };
  await set('fsync');
  await expectMount('strict');
  await scene.inject('kill', await scene.active(), 10_000);
  await expectMount('fsync');
  await set('strict');
  await scene.pause(2000);
  await expectMount('strict');
  await scene.reread();
  await expectMount('strict');
}

/** A sync stages the pages of a large commit, and SQLite writes one more without another sync. */
export async function writeAfterStaging(scene: BlobScene): Promise<void> {
  await scene.run(sqlOn('large.db', `${TABLE}; ${MANY_ROWS}`));
  await scene.run((recording, draw) => {
    sqlOn('large.db', 'PRAGMA synchronous = OFF; UPDATE t SET v = randomblob(3000)')(
      recording,
      draw,
    );
    syncBeforeLastWrite(recording);
    recording.promise();
  });
  await scene.reread();
}

/** With `fsync`, one transaction has a commit that adds pages, and one that cuts them off. */
export async function growAndShrink(scene: BlobScene): Promise<void> {
  await scene.run(sqlOn('wal.db', SHRINKING));
  await scene.run(
    sqlOn('wal.db', `PRAGMA synchronous = NORMAL; ${`${MANY_ROWS}; DELETE FROM t;`.repeat(3)}`),
  );
  await scene.reread();
}

/** A commit cuts pages off, but its process dies too early, and the next commit replaces it. */
export async function takeBackCut(scene: BlobScene): Promise<void> {
  const path = 'wal.db';
  await scene.run(sqlOn(path, `${SHRINKING}; ${MANY_ROWS}`), (recording, draw) => {
    const connection = recording.withSqlite((open) => open(path));
    recording.withSqlite(() => connection.exec(`PRAGMA locking_mode = EXCLUSIVE; ${ONE_ROW}`));
    commitUnannounced(recording, { path, sql: 'DELETE FROM t', draw });
    recording.withSqlite(() => {
      connection.exec(ONE_ROW);
      recording.promise();
      connection.close();
    });
  });
  await scene.reread();
}

/** A tenure ends just after a commit. The past must have that commit, and the next tenure's. */
export async function endAfterCommit(scene: BlobScene): Promise<void> {
  await scene.run(sqlOn('wal.db', SHRINKING));
  await scene.pause(5000);
  await scene.run(commitWithoutClosing);
  await scene.reread();
  await scene.run(commitWithoutClosing);
  const timeMs = await scene.moment();
  await scene.pause(5000);
  await scene.expectExport(await scene.active(), { timeMs, waitMs: 0 });
}

const commitWithoutClosing: Program = (recording) => {
  const calls = recording.withSqlite((open) => {
    const connection = open('wal.db');
    connection.exec(`PRAGMA locking_mode = EXCLUSIVE; ${ONE_ROW}`);
    recording.promise();
    const beforeClose = [...recording.calls];
    connection.close();
    return beforeClose;
  });
  recording.calls = calls;
  recording.folder = must(calls.at(-1), () => 'SQLite has made no call').folder;
};

/** Returns a program that runs statements in a connection of its own. */
export function sqlOn(path: string, sql: string): Program {
  return (recording) =>
    recording.withSqlite((open) => {
      const connection = open(path);
      connection.exec(`PRAGMA locking_mode = EXCLUSIVE; PRAGMA page_size = 4096; ${sql}`);
      connection.close();
    });
}

/** Follows commits that do not wait by writes to a log: at its end, within it, and at its end. */
const commitAndLog: Program = (recording, draw) => {
  const log = recording.open('log');
  const positions = ['end', 1, 2, 'end'] as const;
  recording.withSqlite((open) => {
    const connection = open('wal.db');
    connection.exec('PRAGMA locking_mode = EXCLUSIVE; PRAGMA synchronous = NORMAL');
    for (const position of positions) {
      connection.exec(ONE_ROW);
      const { size } = inodeAt(recording.folder, log).content;
      recording.write(log, position === 'end' ? size : position, Uint8Array.of(draw.below(256)));
    }
    connection.close();
  });
  recording.add({ kind: 'close', handle: log });
};

function syncBeforeLastWrite({ calls }: Recording): void {
  const at = calls.findLastIndex(({ call }) => call.kind === 'write' && call.position > 0);
  const before = calls[at - 1];
  const write = calls[at]?.call;
  assert(before !== undefined && write?.kind === 'write', () => 'The program has no write');
  calls.splice(at, 0, { ...before, call: { kind: 'sync', handle: write.handle } });
}
