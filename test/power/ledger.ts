import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { DatabaseSync } from 'node:sqlite';

/** A volume keeps the small files in its database, and the large ones as blobs. */
const UPLOAD_BYTES = [400_000, 60, 1_300_000, 9000, 150_001];
const UPLOADS_KEPT = 3;
const RECORD_BYTES = 50_000;
const SETTINGS_BYTES = 700;

/**
 * A folder whose content follows from the number of its finished steps. Each step writes, replaces,
 * extends and deletes files, and commits to a WAL. A commit with a rollback journal finishes it.
 */
export class Ledger {
  readonly #folder: string;
  readonly #isLocal: boolean;
  readonly #records: DatabaseSync;
  readonly #steps: DatabaseSync;

  /** A `local` folder gets all syncs that POSIX asks for. In a volume, `close` is enough. */
  constructor(folder: string, kind: 'local' | 'replicated') {
    this.#folder = folder;
    this.#isLocal = kind === 'local';
    fs.mkdirSync(this.#at('uploads'), { recursive: true });
    this.#syncIfLocal('.', '..');
    this.#records = new DatabaseSync(this.#at('records.db'));
    this.#records.exec(`PRAGMA journal_mode = WAL; PRAGMA wal_autocheckpoint = 50;
      PRAGMA synchronous = ${this.#isLocal ? 'FULL' : 'NORMAL'};
      CREATE TABLE IF NOT EXISTS record (step INTEGER PRIMARY KEY, content, padding)`);
    this.#steps = new DatabaseSync(this.#at('steps.db'));
    this.#steps.exec(`PRAGMA synchronous = EXTRA;
      CREATE TABLE IF NOT EXISTS step (step INTEGER PRIMARY KEY)`);
  }

  get finished(): number {
    return Number(this.#steps.prepare('SELECT count(*) AS n FROM step').get()?.['n']);
  }

  /** Does the next step. It may have been interrupted before. */
  advance(): void {
    const step = this.finished + 1;
    const record = contentOf(step, RECORD_BYTES);
    fs.writeFileSync(this.#at(`uploads/${step}`), uploadOf(step), { flush: this.#isLocal });
    fs.rmSync(this.#at(`uploads/${step - UPLOADS_KEPT}`), { force: true });
    this.#syncIfLocal('uploads');
    this.#records.prepare('REPLACE INTO record VALUES (?, ?, randomblob(20000))').run(step, record);
    if (step % 7 === 0) this.#records.exec('VACUUM');
    const { O_WRONLY, O_CREAT, O_SYNC, O_DSYNC } = fs.constants;
    const log = fs.openSync(this.#at('log'), O_WRONLY | O_CREAT | (step % 2 ? O_SYNC : O_DSYNC));
    fs.writeSync(log, record, 0, RECORD_BYTES, (step - 1) * RECORD_BYTES);
    fs.closeSync(log);
    const settings = fs.openSync(this.#at('settings.new'), 'w');
    fs.writeSync(settings, contentOf(step, SETTINGS_BYTES));
    if (this.#isLocal) fs.fdatasyncSync(settings);
    fs.closeSync(settings);
    fs.renameSync(this.#at('settings.new'), this.#at('settings'));
    this.#syncIfLocal('.');
    this.#steps.prepare('INSERT INTO step VALUES (?)').run(step);
  }

  /** Throws unless all finished steps are whole. Parts of the next one may exist. */
  check(): void {
    const { finished } = this;
    for (const database of [this.#records, this.#steps])
      assert.equal(database.prepare('PRAGMA integrity_check').get()?.['integrity_check'], 'ok');
    const rows = this.#records.prepare('SELECT content FROM record ORDER BY step').all();
    const possible = [finished, finished + 1];
    assert.ok(possible.includes(rows.length), `${finished} steps have ${rows.length} records`);
    if (finished === 0) return;
    const settings = this.#read('settings');
    const isCurrent = possible.some((step) => contentOf(step, SETTINGS_BYTES).equals(settings));
    assert.ok(isCurrent, 'the settings are wrong');
    const log = this.#read('log');
    for (let step = 1; step <= finished; step++) {
      const record = contentOf(step, RECORD_BYTES);
      const logged = log.subarray((step - 1) * RECORD_BYTES, step * RECORD_BYTES);
      assert.ok(record.equals(rows[step - 1]?.['content'] as Uint8Array), `row ${step} is wrong`);
      assert.ok(record.equals(logged), `part ${step} of the log is wrong`);
      this.#checkUpload(step, { deletedIn: step + UPLOADS_KEPT - finished });
    }
  }

  #checkUpload(step: number, { deletedIn }: { readonly deletedIn: number }): void {
    const name = `uploads/${step}`;
    if (!fs.existsSync(this.#at(name))) return assert.ok(deletedIn <= 1, `${name} is missing`);
    assert.ok(deletedIn >= 1, `${name} is back`);
    assert.ok(uploadOf(step).equals(this.#read(name)), `${name} is wrong`);
  }

  #syncIfLocal(...directories: readonly string[]): void {
    if (!this.#isLocal) return;
    for (const directory of directories) {
      const descriptor = fs.openSync(this.#at(directory), 'r');
      fs.fsyncSync(descriptor);
      fs.closeSync(descriptor);
    }
  }

  #read(name: string): Buffer {
    return fs.readFileSync(this.#at(name));
  }

  #at(name: string): string {
    return path.join(this.#folder, name);
  }
}

function uploadOf(step: number): Buffer {
  return contentOf(step, Number(UPLOAD_BYTES[step % UPLOAD_BYTES.length]));
}

function contentOf(step: number, bytes: number): Buffer {
  return Buffer.alloc(bytes, `step ${step} of ${bytes};`);
}
