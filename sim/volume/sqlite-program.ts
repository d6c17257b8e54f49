/**
 * Uses SQLite files as applications do, with real SQLite. Our build has no shared memory, so it
 * uses a WAL only in exclusive mode. A second process is a connection on a copy of the folder,
 * whose writes to the WAL are then made behind the back of the first.
 */

import { must } from '../../src/base/pure/assert.ts';
import { textFrom } from '../../src/sqlite/execute/schema.ts';
import type { Connection } from '../../src/sqlite/wasm/connection.ts';
import { JOURNAL_END_BYTES, superJournalIn } from '../../src/volume/core/sqlite-format.ts';
import type { Draw } from '../common/random.ts';
import { inodeAt } from './folder.ts';
import { Recording } from './recording.ts';
import { DAMAGED, rowsIn } from './view.ts';

/** The table of every database. */
export const TABLE = 'CREATE TABLE IF NOT EXISTS t (k UNIQUE, v)';

const PATHS = ['a.db', 'a.db', 'a.db', 'b.db', 'sql/a.db'];
const COMPANIONS = ['-wal', '-journal'];

/** Returns a statement that adds rows. */
export function insertOf({ rows, bytes }: { rows: number; bytes: number }, table = 't'): string {
  return `WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT ${rows})
    INSERT INTO ${table} SELECT random(), randomblob(${bytes}) FROM n`;
}

/** Another process writes a commit to the WAL, and dies before it tells the others. */
export function commitUnannounced(
  recording: Recording,
  { path, sql, draw }: { readonly path: string; readonly sql: string; readonly draw: Draw },
): void {
  const other = new Recording(recording.folder, draw);
  const calls = other.withSqlite((open) => {
    const connection = open(path);
    connection.exec(`PRAGMA locking_mode = EXCLUSIVE; PRAGMA wal_autocheckpoint = 0; ${sql}`);
    const made = [...other.calls];
    connection.close();
    return made;
  });
  const handle = recording.open(`${path}-wal`);
  for (const { call } of calls) if (call.kind === 'write') recording.add({ ...call, handle });
  recording.add({ kind: 'close', handle });
}

/** How an application uses SQLite. */
export interface SqliteHabits {
  readonly journalModes: readonly string[];
  /** Whether it also copies, renames and deletes its files, and changes their page size. */
  readonly handlesFiles: boolean;
}

/** One process after another, each with one connection. */
export class SqliteProgram {
  readonly #recording: Recording;
  readonly #draw: Draw;
  readonly #habits: SqliteHabits;
  #process: { readonly connection: Connection; readonly path: string } | null = null;
  /** Whether the WAL ends with what this process knows of it. */
  #knowsWal = false;

  constructor(recording: Recording, draw: Draw, habits: SqliteHabits) {
    this.#recording = recording;
    this.#draw = draw;
    this.#habits = habits;
  }

  /** Does one thing, and returns what. The recording must have no calls yet. */
  step(): string {
    const draw = this.#draw;
    if (this.#process === null)
      return this.#habits.handlesFiles && draw.percent(25) ? this.#handleFile() : this.#connect();
    const { path, connection } = this.#process;
    const mode = this.#recording.withSqlite(() => textFrom(connection, 'PRAGMA journal_mode'));
    if (draw.percent(6)) return this.close();
    if (mode === 'wal' && this.#knowsWal && draw.percent(20)) return this.#commitUnannounced(path);
    const did = draw.percent(mode === 'wal' ? 5 : 25)
      ? this.#commitJointly(path)
      : this.#work(mode);
    return draw.percent(5) ? this.#kill() : did;
  }

  close(): string {
    this.#recording.withSqlite(() => this.#process?.connection.close());
    this.#process = null;
    return 'close';
  }

  #connect(): string {
    const recording = this.#recording;
    const draw = this.#draw;
    const path = draw.pick(PATHS);
    if (!this.#isSound(path)) return this.#remove(path);
    const mode = draw.pick(this.#habits.journalModes);
    if (mode !== 'OFF' && mode !== 'MEMORY') this.#finishJointCommit(path);
    const isExclusive = mode === 'WAL' || this.#hasWal(path) || draw.percent(20);
    const connection = recording.withSqlite((open) => open(path));
    this.#process = { connection, path };
    this.#exec(`PRAGMA locking_mode = ${isExclusive ? 'EXCLUSIVE' : 'NORMAL'};
      PRAGMA page_size = ${this.#habits.handlesFiles && draw.percent(10) ? 1024 : 4096};
      PRAGMA auto_vacuum = ${draw.below(2)}; PRAGMA journal_mode = ${mode};
      PRAGMA synchronous = ${draw.below(3)}; PRAGMA cache_size = ${draw.pick([2, 2000])};
      PRAGMA wal_autocheckpoint = ${draw.pick([20, 1000])}; PRAGMA secure_delete = 0;
      PRAGMA journal_size_limit = ${draw.pick([-1, -1, 0, 20_000])}; ${TABLE}`);
    return 'connect';
  }

  /**
   * Lets a connection in normal mode delete the journal of an interrupted joint commit. In
   * exclusive mode, SQLite would reuse it with the old super-journal's name, and then skip its own
   * rollbacks.
   */
  #finishJointCommit(path: string): void {
    const { folder } = this.#recording;
    if (!folder.names.has(path) || !folder.names.has(`${path}-journal`)) return;
    const end = inodeAt(folder, `${path}-journal`).content.read().subarray(-JOURNAL_END_BYTES);
    if (superJournalIn(end) === null || inodeAt(folder, path).content.read(18, 1)[0] === 2) return;
    this.#recording.withSqlite((open) => {
      const connection = open(path);
      connection.exec('PRAGMA user_version');
      connection.close();
    });
  }

  #work(mode: string): string {
    const draw = this.#draw;
    const insert = insertOf({ rows: draw.pick([1, 1, 8]), bytes: draw.pick([10, 3000]) });
    if (draw.percent(55)) return this.#commit(insert);
    if (draw.percent(1))
      return this.#commit(`${insertOf({ rows: 1, bytes: 1_100_000 })}; DELETE FROM t`);
    if (draw.percent(30))
      return this.#commit(`BEGIN; DELETE FROM t WHERE random() % 4; ${insert}; COMMIT`);
    if (draw.percent(40)) {
      this.#exec(draw.pick(['VACUUM', 'PRAGMA wal_checkpoint', 'PRAGMA wal_checkpoint(TRUNCATE)']));
      return 'upkeep';
    }
    // With a small cache, this writes frames early, and then writes over them.
    const undo = mode !== 'off' && draw.percent(50) ? 'ROLLBACK TO s' : 'RELEASE s';
    const large = `BEGIN; ${insertOf({ rows: 15, bytes: 3000 })}; SAVEPOINT s;
      UPDATE t SET k = random(); ${undo}; DELETE FROM t WHERE random() % 3; ${insert}`;
    if (mode === 'off' || draw.percent(70)) return this.#commit(`${large}; COMMIT`);
    this.#exec(`${large}; ROLLBACK`);
    return 'rollback';
  }

  #commitJointly(own: string): string {
    const path = this.#draw.pick(PATHS.filter((other) => other !== own));
    if (!this.#isSound(path) || this.#hasWal(path)) return 'nothing';
    const row = { rows: 2, bytes: 3000 };
    this.#exec(
      `ATTACH '${path}' AS o; PRAGMA o.page_size = 4096; ${TABLE.replace(' t ', ' o.t ')}`,
    );
    const cleaning = this.#habits.handlesFiles ? 'DELETE FROM o.t WHERE random() % 2' : '';
    this.#commit(`BEGIN; ${insertOf(row)}; ${cleaning}; ${insertOf(row, 'o.t')}; COMMIT`);
    this.#exec('DETACH o');
    return 'joint commit';
  }

  #commitUnannounced(path: string): string {
    const sql = this.#draw.pick([
      'DELETE FROM t',
      insertOf({ rows: 4, bytes: 3000 }),
      'UPDATE t SET k = random()',
    ]);
    commitUnannounced(this.#recording, { path, sql, draw: this.#draw });
    this.#knowsWal = false;
    return 'unannounced commit';
  }

  /** Takes back some of the last calls, as if the process had been killed before them. */
  #kill(): string {
    const recording = this.#recording;
    const calls = recording.calls.slice(
      0,
      this.#draw.between(1, Math.max(1, recording.calls.length)),
    );
    const folder = calls.at(-1)?.folder ?? recording.folder;
    this.close();
    const others = recording.folder.handles;
    recording.calls = calls;
    recording.folder = folder;
    for (const handle of folder.handles.keys())
      if (!others.has(handle)) recording.add({ kind: 'close', handle });
    return 'kill';
  }

  /** Deletes a file, or renames or copies it over another, with its companions. */
  #handleFile(): string {
    const recording = this.#recording;
    const draw = this.#draw;
    const path = draw.pick(PATHS);
    const to = draw.pick(PATHS.filter((other) => other !== path));
    const how = draw.pick(['rename', 'copy', 'remove'] as const);
    if (how === 'remove' || !recording.folder.names.has(path)) return this.#remove(path);
    this.#remove(to, COMPANIONS);
    for (const end of ['', ...COMPANIONS].filter((one) => recording.folder.names.has(path + one))) {
      if (how === 'rename') recording.add({ kind: 'rename', path: path + end, to: to + end });
      else this.#copy(path + end, to + end);
      if (end === '') recording.promise();
    }
    return how;
  }

  #copy(path: string, to: string): void {
    const recording = this.#recording;
    const { content } = inodeAt(recording.folder, path);
    const handle = recording.open(to);
    recording.add({ kind: 'resize', handle, size: 0 });
    for (let at = 0; at < content.size; at += 65_536)
      recording.write(handle, at, content.read(at, 65_536));
    recording.add({ kind: 'close', handle });
  }

  #remove(path: string, ends: readonly string[] = this.#draw.shuffle(['', ...COMPANIONS])): string {
    const recording = this.#recording;
    for (const end of ends)
      if (recording.folder.names.has(path + end))
        recording.add({ kind: 'remove', path: path + end });
    return 'remove';
  }

  #commit(sql: string): string {
    this.#exec(sql);
    const durability = this.#durabilityOfCommits();
    if (durability !== null) this.#recording.promise(durability);
    this.#knowsWal = true;
    return 'commit';
  }

  /** Returns the weakest setting with which a commit survives. */
  #durabilityOfCommits(): 'strict' | 'fsync' | null {
    const { connection } = must(this.#process, () => 'No process runs');
    const settings = this.#recording.withSqlite(() =>
      ['journal_mode', 'synchronous'].map((name) => textFrom(connection, `PRAGMA ${name}`)),
    );
    // With neither a journal nor a sync, a commit is only writes to an open file.
    if (/^(?:off|memory),0$/.test(settings.join())) return null;
    return /^wal,[01]$/.test(settings.join()) ? 'strict' : 'fsync';
  }

  #exec(sql: string): void {
    this.#knowsWal = false;
    this.#recording.withSqlite(() => this.#process?.connection.exec(sql));
  }

  #isSound(path: string): boolean {
    return rowsIn(this.#recording.folder, path) !== DAMAGED;
  }

  /** Whether a file is in WAL mode, or may be once its journal is rolled back. */
  #hasWal(path: string): boolean {
    const { folder } = this.#recording;
    const byteOf = (name: string, at: number): number =>
      (folder.names.has(name) ? inodeAt(folder, name).content.read(at, 1)[0] : 0) ?? 0;
    return (
      byteOf(path, 18) === 2 || byteOf(`${path}-wal`, 0) !== 0 || byteOf(`${path}-journal`, 0) !== 0
    );
  }
}
