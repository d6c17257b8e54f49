/**
 * The promise of docs/reference/file-system.md for an application that writes to several databases
 * and files in turn: each way to get the volume gives all of them at one moment, with all synced
 * changes. The scene stops a joint batch halfway, and keeps the next tenure from completing it.
 */

import { must } from '../../../src/base/pure/assert.ts';
import type { GroupId } from '../../../src/base/pure/ids.ts';
import { Shipper } from '../../../src/volume/store/shipper.ts';
import { VolumeStore } from '../../../src/volume/store/store.ts';
import { VolumeGroup } from '../../../src/volume/tables/group.ts';
import { Positions } from '../../../src/volume/tables/positions.ts';
import { inodeAt } from '../../volume/folder.ts';
import type { Recording } from '../../volume/recording.ts';
import { insertOf, TABLE } from '../../volume/sqlite-program.ts';
import { ROWS } from '../../volume/view.ts';
import { append, type Program } from '../blobs/programs.ts';
import type { BlobScene } from '../blobs/scene.ts';
import { intercept } from '../intercept.ts';
import type { Machine } from '../machine.ts';
import { exportedFolder } from '../volume/exported.ts';
import { VOLUME } from '../volume/folders.ts';
import { collect } from '../volume/restores.ts';

/** The databases of the application. Each has the file `NAME.db`. */
export const DATABASES = ['one', 'two', 'three', 'four'] as const;

/** With this delay, the commits of a program are in the queue together. */
const BACKLOG_MS = 100;

const OPEN = 'PRAGMA locking_mode = EXCLUSIVE; PRAGMA page_size = 4096';

/** Some commits make their file longer, and some change only one page. */
const ROW_BYTES = [3000, 10, 3000];

/** A batch changes only the first row of `two`, and this gives that file its old pages again. */
export const UNDO_TWO: string = setFirstRow(0);

/** The steps of the stories about joint batches. */
export class JointScene {
  readonly scene: BlobScene;
  /** A time before the last program, at which a majority had all changes. */
  syncedMs = 0;

  /** Creates the application's files. */
  static async start(scene: BlobScene): Promise<JointScene> {
    const create = `PRAGMA journal_mode = WAL; ${TABLE}; ${insertOf({ rows: 1, bytes: 10 })}`;
    await scene.run(append('log', 100), ...DATABASES.map((name) => sqlOn(name, create)));
    await scene.pause(2000);
    return new JointScene(scene);
  }

  constructor(scene: BlobScene) {
    this.scene = scene;
  }

  /** Writes in turn. `onBatch` is called before the databases of a joint batch commit. */
  async write(onBatch: () => void = () => {}): Promise<void> {
    const { scene } = this;
    let batches = 0;
    this.syncedMs = await scene.moment();
    using _backlog = intercept(Shipper.prototype, 'add', (add) => {
      return function (this: Shipper<{ bytes: number }>, shipment): void {
        void this.pause(BACKLOG_MS);
        add.call(this, shipment);
      };
    });
    using _batches = intercept(Positions.prototype, 'commitJointly', (commitJointly) => {
      return function (this: Positions, parts, change): Promise<void> {
        return commitJointly.call(this, parts, async (statements) => {
          await change(statements);
          if (parts.size < DATABASES.length) return;
          batches++;
          onBatch();
        });
      };
    });
    await scene.run(writeInTurn);
    await scene.expect(() => (batches > 0 ? null : 'no batch has had all databases'));
    scene.world.count('joint batches');
  }

  /** Ends the tenure when `stored` databases of a batch have committed. */
  async strand(stored: number): Promise<void> {
    const { scene } = this;
    const { store } = (await scene.copy()).parts;
    const commits: Promise<void>[] = [];
    let isStranding = false;
    using _commits = intercept(VolumeGroup.prototype, 'commit', (commit) => {
      return async function (this: VolumeGroup, ...asked): Promise<void> {
        if (!isStranding || store.ended.aborted) return await commit.apply(this, asked);
        if (commits.length < stored) commits.push(commit.apply(this, asked));
        await Promise.all(commits);
        store.close();
        store.ended.throwIfAborted();
      };
    });
    await this.write(() => {
      isStranding = true;
    });
    await scene.expect(() => (store.ended.aborted ? null : 'the tenure goes on'));
  }

  /** Lets no tenure with the present metadata start, until the result is disposed. */
  async holdTenures(): Promise<Disposable> {
    const metadata: GroupId = await this.scene.group();
    const released = Promise.withResolvers<void>();
    const held = intercept(VolumeStore.prototype, 'start', (start) => {
      return async function (this: VolumeStore): ReturnType<VolumeStore['start']> {
        if (this.metadata.id === metadata) await released.promise;
        return await start.call(this);
      };
    });
    return {
      [Symbol.dispose]: () => {
        held[Symbol.dispose]();
        released.resolve();
      },
    };
  }

  /** An export of the present has one moment, no earlier than the last program's start. */
  async expectPresent(machine: Machine): Promise<void> {
    const { scene } = this;
    const window = { fromMs: this.syncedMs, toMs: Infinity };
    await scene.insist(machine, 'export the present', async ({ node }) => {
      using snapshot = await (await node.application.share()).volumes.snapshots.take(VOLUME, []);
      const folder = exportedFolder(await collect(snapshot.pieces));
      scene.world.violate('volume', scene.operator.model.check(window, folder));
    });
  }

  /** Returns a summary of the rows in a database, as SQL from outside reads them. */
  async rowsOf(machine: Machine, name: string): Promise<string> {
    let rows: string | undefined;
    await this.scene.insist(machine, `read ${name}`, async ({ db }) => {
      const level = 'linearizable';
      rows = (await db.database(name).query<{ rows: string }>(ROWS, [], { level }))[0]?.rows;
    });
    return must(rows, () => `${name} cannot be read`);
  }

  /** Returns the group of a database. */
  groupOf(name: string): GroupId {
    const { agent } = this.scene.partsOf(this.scene.first);
    return must(agent.named.get(name), () => `There is no database ${name}`).record.id;
  }
}

/** Returns a program that runs statements on one of the `DATABASES`. */
export function sqlOn(name: string, sql: string): Program {
  return (recording) =>
    recording.withSqlite((open) => {
      const connection = open(`${name}.db`);
      connection.exec(`${OPEN}; ${sql}`);
      connection.close();
    });
}

/** Commits to each database in turn, and follows each commit by a line in a log. */
function writeInTurn(recording: Recording): void {
  const log = recording.open('log');
  recording.withSqlite((open) => {
    const connections = DATABASES.map((name) => open(`${name}.db`));
    // The first commit of a WAL syncs its header.
    for (const connection of connections)
      connection.exec(`${OPEN}; PRAGMA synchronous = NORMAL;
        BEGIN; ${insertOf({ rows: 1, bytes: 10 })}; ${UNDO_TWO}; COMMIT`);
    for (const [turn, bytes] of ROW_BYTES.entries())
      for (const [at, connection] of connections.entries()) {
        const insert = insertOf({ rows: 1, bytes });
        // The commits to `four` end with its old pages.
        const four = setFirstRow((turn + 1) % ROW_BYTES.length);
        const statements = { one: insert, two: setFirstRow(turn + 1), three: insert, four };
        connection.exec(statements[must(DATABASES[at], () => `There is no database ${at}`)]);
        recording.write(log, inodeAt(recording.folder, log).content.size, Buffer.from('GET /\n'));
      }
    for (const connection of connections) connection.close();
  });
  recording.add({ kind: 'close', handle: log });
}

/** Returns a statement that keeps the length of the row, and so changes its page in place. */
function setFirstRow(ones: number): string {
  return `UPDATE t SET v = x'${'01'.repeat(ones)}${'00'.repeat(10 - ones)}' WHERE rowid = 1`;
}
