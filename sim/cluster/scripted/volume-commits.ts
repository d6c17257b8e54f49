/** Scripts that end a tenure at chosen points of a volume's commits. The next tenure checks all. */

import { assert, must } from '../../../src/base/pure/assert.ts';
import { Shipper } from '../../../src/volume/store/shipper.ts';
import { inodeAt } from '../../volume/folder.ts';
import type { Recording } from '../../volume/recording.ts';
import { insertOf, TABLE } from '../../volume/sqlite-program.ts';
import { append, type Program } from '../blobs/programs.ts';
import type { BlobScene } from '../blobs/scene.ts';
import { intercept } from '../intercept.ts';

/** With this delay, all changes of a program are in the queue together. */
const BACKLOG_MS = 100;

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
      if (++stored === last) store.close();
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

/** A sync stages the pages of a large commit, and SQLite writes one more without another sync. */
export async function writeAfterStaging(scene: BlobScene): Promise<void> {
  await scene.run(sqlOn('large.db', `${TABLE}; ${insertOf({ rows: 15, bytes: 3000 })}`));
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

function sqlOn(path: string, sql: string): Program {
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
      connection.exec(insertOf({ rows: 1, bytes: 10 }));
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
