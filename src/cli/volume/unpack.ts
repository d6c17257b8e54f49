/**
 * Writes the databases of a volume as a plain folder. It creates each name anew, in a directory
 * that it has made itself, so it follows no link and never writes outside its target.
 */

import { randomUUID } from 'node:crypto';
import fs from 'node:fs';
import { DatabaseSync } from 'node:sqlite';
import { pathToFileURL } from 'node:url';

import { syncTree } from '../../base/disk/durable.ts';
import { must } from '../../base/pure/assert.ts';
import { iterateRows } from '../../base/system/sqlite-rows.ts';
import type { Row } from '../../cluster/catalog/records.ts';
import { hasOpened } from '../../process/pinned-path.ts';
import { MODE } from '../../volume/core/inode.ts';
import {
  type DatabaseLink,
  type InodeNumber,
  ROOT,
  type StoredInode,
} from '../../volume/core/protocol.ts';
import {
  HEADER_BYTES,
  JOURNAL_END_BYTES,
  restoreHeader,
  superJournalIn,
} from '../../volume/core/sqlite-format.ts';
import type { AccessCopier, OriginalFile } from '../../volume/fuse/copy-access.ts';
import { pathUnder } from '../../volume/fuse/disk-files.ts';
import { HAS_BLOBS } from '../../volume/tables/extents.ts';
import {
  BLOCK_BYTES,
  blockAt,
  bytesOfName,
  inodeOf,
  METADATA_FORMAT,
  nameOfBytes,
  PLAIN_METADATA_FORMAT,
  xattrsColumn,
  xattrsOf,
} from '../../volume/tables/metadata-schema.ts';
import { outwardTargetOf } from '../../volume/tables/volume-path.ts';
import type { ReceivedContent } from './receive.ts';

/** What was written. */
export interface Unpacked {
  /** The attributes for the target itself. */
  readonly root: OriginalFile;
  readonly files: number;
  /** The files that are left out, because their contents were not there. */
  readonly lacking: readonly { readonly file: string; readonly reason: string }[];
  /** The symbolic links that lead out of the export. */
  readonly outwardLinks: readonly string[];
  /** The names at the top that the target had already, each with the name that was used instead. */
  readonly displaced: ReadonlyMap<string, string>;
}

/** Where to write, and what. */
export interface UnpackTarget {
  readonly directory: string;
  /** The names on the way to the only file or directory to write. Empty for all. */
  readonly only: readonly string[];
  readonly signal: AbortSignal;
  /** Gets all but the target itself. */
  readonly access: AccessCopier;
}

/** One export. Sockets, pipes and devices are left out, because they have no content. */
export class Unpacker implements Disposable {
  readonly #databases: ReadonlyMap<string, string>;
  readonly #target: string;
  readonly #only: readonly string[];
  readonly #signal: AbortSignal;
  readonly #access: AccessCopier;
  readonly #folder: DatabaseSync;
  /** The first path of each inode that may have another. */
  readonly #written = new Map<InodeNumber, Buffer>();
  /** The directories, each after those in it. They get their owners last. */
  readonly #directories: (readonly [Buffer, OriginalFile])[] = [];
  readonly #lacking: Unpacked['lacking'][number][] = [];
  readonly #outwardLinks: string[] = [];
  /** Why large files could not be read. */
  readonly #lost = new Map<InodeNumber, string>();
  readonly #taken: ReadonlySet<string>;
  readonly #displaced = new Map<string, string>();
  #files = 0;
  #format = PLAIN_METADATA_FORMAT;

  /** `databases` has files on the target's disk, by token. That of the folder is empty. */
  constructor(
    databases: ReadonlyMap<string, string>,
    { directory, only, signal, access }: UnpackTarget,
  ) {
    this.#databases = databases;
    this.#target = directory;
    this.#taken = new Set(fs.readdirSync(directory, 'latin1'));
    this.#only = only.map((name) => nameOfBytes(Buffer.from(name)));
    this.#signal = signal;
    this.#access = access;
    this.#folder = openMetadata(must(databases.get(''), () => 'The folder is missing'));
  }

  async run(contents: AsyncIterable<ReceivedContent> | [] = []): Promise<Unpacked> {
    const [table] = this.#select("SELECT 1 FROM sqlite_schema WHERE name = 'volume'");
    const [volume] =
      table === undefined ? [] : this.#select('SELECT format FROM volume WHERE id NOT NULL');
    if (volume === undefined) throw new Error('its folder is still being moved in');
    this.#format = Number(volume['format']);
    if (this.#format > METADATA_FORMAT) throw new Error('a newer release has written the volume');
    this.#checkOnly();
    await this.#receive(contents);
    await this.#writeEntries(ROOT, '');
    for (const [file, inode] of this.#directories) await this.#access.add(file, inode);
    await this.#access.flush();
    // The contents were synced while any mode still allowed that. Owners and modes have come since.
    await syncTree(this.#target);
    const [root] = this.#select(
      `SELECT *, ${xattrsColumn(this.#format)} FROM inode WHERE ino = ${ROOT}`,
    );
    return {
      root: originalOf(must(root, () => 'The volume has no root')),
      files: this.#files,
      lacking: this.#lacking,
      outwardLinks: this.#outwardLinks,
      displaced: this.#displaced,
    };
  }

  [Symbol.dispose](): void {
    this.#folder.close();
  }

  #checkOnly(): void {
    const sql = 'SELECT ino FROM entry WHERE parent = ? AND name = ?';
    let ino = BigInt(ROOT);
    for (const name of this.#only) {
      const [row] = this.#select(sql, ino, bytesOfName(name));
      if (row === undefined) {
        const path = bytesOfName(this.#only.join('/')).toString();
        throw new Error(
          `the volume has no ${path} at that moment. Give a path within its folder, without links`,
        );
      }
      ino = row['ino'] as bigint;
    }
  }

  /** Writes each file with extents beside the databases. Only a whole one gets `#wholePathOf`. */
  async #receive(contents: AsyncIterable<ReceivedContent> | []): Promise<void> {
    let current: InodeNumber | null = null;
    let missingBytes = 0;
    for await (const content of contents) {
      const { ino, data } = content;
      const partial = `${this.#wholePathOf(ino)}.part`;
      this.#signal.throwIfAborted();
      if (content.kind === 'lost') {
        this.#lost.set(ino, content.reason);
        continue;
      }
      await using handle = await fs.promises.open(partial, ino === current ? 'r+' : 'wx', 0o600);
      if (ino !== current) {
        current = ino;
        missingBytes = this.#bytesInExtents(ino);
        // Extents cover blocks.
        this.#writeBlocks(ino, handle);
      }
      writeAt(handle, data, content.start);
      missingBytes -= data.length;
      if (missingBytes === 0) fs.renameSync(partial, this.#wholePathOf(ino));
    }
  }

  #wholePathOf(ino: InodeNumber): string {
    return `${must(this.#databases.get(''), () => 'The folder is missing')}-${ino}`;
  }

  #bytesInExtents(ino: InodeNumber): number {
    const [table] = this.#select(HAS_BLOBS);
    if (table === undefined) return 0;
    const sql = 'SELECT total(stop - start) AS bytes FROM extent WHERE ino = ?';
    const [row] = this.#select(sql, BigInt(ino));
    return Number(row?.['bytes']);
  }

  /** A SQLite file comes with a stored journal or WAL, without which it may be damaged. */
  #isWanted(directory: string, name: string): boolean {
    const depth = directory.split('/').length - 1;
    const wanted = this.#only[depth];
    if (wanted === undefined || name === wanted) return true;
    return depth === this.#only.length - 1 && [`${wanted}-journal`, `${wanted}-wal`].includes(name);
  }

  async #writeEntries(parent: InodeNumber, directory: string): Promise<void> {
    const sql = `SELECT name, inode.*, ${xattrsColumn(this.#format)}
      FROM entry JOIN inode USING (ino) WHERE parent = ?`;
    for (const row of this.#select(sql, BigInt(parent))) {
      const name = nameOfBytes(row['name']);
      if (/^\.{0,2}$|[/\0]/.test(name))
        throw new Error(`the volume has the malformed name ${JSON.stringify(name)}`);
      this.#signal.throwIfAborted();
      if (this.#isWanted(directory, name)) await this.#write(originalOf(row), directory + name);
    }
    await using handle = await fs.promises.open(this.#fileOf(directory));
    await handle.sync();
  }

  async #write(inode: StoredInode & OriginalFile, path: string): Promise<void> {
    const { ino, mode, target, database } = inode;
    const file = this.#fileOf(path);
    const first = this.#written.get(ino);
    const lacksDatabase = database !== null && !this.#databases.has(database.token);
    const reason = lacksDatabase ? 'the cluster lacks its database' : this.#lost.get(ino);
    if (reason !== undefined)
      return void this.#lacking.push({ file: bytesOfName(path).toString(), reason });
    if (target !== null) this.#writeLink(path, target);
    else if (first !== undefined) fs.linkSync(first, file);
    else if ((mode & MODE.type) === MODE.directory) return await this.#writeDirectory(inode, path);
    else if ((mode & MODE.type) !== MODE.file) return;
    else if (database === null) await this.#writeFile(inode, file);
    else await this.#writeDatabase(database, file);
    if (inode.links > 1) this.#written.set(ino, file);
    if (first === undefined || target !== null) await this.#access.add(file, inode);
    this.#files++;
  }

  #fileOf(path: string): Buffer {
    const [top = '', ...rest] = path.split('/');
    if (!this.#taken.has(top)) return pathUnder(this.#target, path);
    const substitute = this.#displaced.get(top) ?? `${top}-${randomUUID()}`;
    this.#displaced.set(top, substitute);
    return pathUnder(this.#target, [substitute, ...rest].join('/'));
  }

  #writeLink(path: string, target: string): void {
    fs.symlinkSync(bytesOfName(target), this.#fileOf(path));
    if (outwardTargetOf(path, target) !== null)
      this.#outwardLinks.push(bytesOfName(path).toString());
  }

  async #writeDirectory(inode: OriginalFile, path: string): Promise<void> {
    const file = this.#fileOf(path);
    fs.mkdirSync(file, { mode: 0o700 });
    this.#written.set(inode.ino, file);
    await this.#writeEntries(inode.ino, `${path}/`);
    this.#directories.push([file, inode]);
  }

  #writeBlocks(ino: InodeNumber, handle: fs.promises.FileHandle): void {
    const first = blockAt(ino, 0);
    const sql = `SELECT id - ? AS step, data FROM block WHERE id >= ? AND id < ?
      AND NOT EXISTS (SELECT 1 FROM cut WHERE id BETWEEN low AND high)`;
    for (const { step, data } of this.#select(sql, first, first, blockAt(ino + 1, 0)))
      writeAt(handle, data as Uint8Array, Number(step) * BLOCK_BYTES);
  }

  async #writeFile({ ino, size }: StoredInode, file: Buffer): Promise<void> {
    const isReceived = this.#bytesInExtents(ino) > 0;
    if (isReceived) moveToNew(this.#wholePathOf(ino), file);
    await using handle = await fs.promises.open(file, isReceived ? 'r+' : 'wx+', 0o600);
    if (!isReceived) this.#writeBlocks(ino, handle);
    await handle.truncate(size);
    if (file.toString().endsWith('-journal')) await this.#detachJournal(handle, size);
    await handle.sync();
  }

  /**
   * Makes the journal of an undecided commit over several files an ordinary one, which SQLite rolls
   * back. It would look for the super-journal in the live volume, and take its absence for a
   * commit.
   */
  async #detachJournal(journal: fs.promises.FileHandle, size: number): Promise<void> {
    const end = Buffer.alloc(Math.min(size, JOURNAL_END_BYTES));
    await journal.read(end, 0, end.length, size - end.length);
    const name = superJournalIn(end);
    if (name === null) return;
    const found = this.#folder.prepare('SELECT 1 FROM entry WHERE name = ?').get(bytesOfName(name));
    if (found !== undefined) await journal.truncate(size - 1);
  }

  async #writeDatabase({ token, header }: DatabaseLink, file: Buffer): Promise<void> {
    const received = must(this.#databases.get(token), () => `${token} was not received`);
    await using handle = await fs.promises.open(received, 'r+');
    const { buffer, bytesRead } = await handle.read(Buffer.alloc(HEADER_BYTES), 0, HEADER_BYTES, 0);
    restoreHeader(buffer, header);
    await handle.write(buffer, 0, bytesRead, 0);
    await handle.sync();
    moveToNew(received, file);
  }

  *#select(sql: string, ...values: (bigint | Uint8Array)[]): Iterable<Row> {
    const statement = this.#folder.prepare(sql);
    statement.setReadBigInts(true);
    yield* iterateRows(statement, values);
  }
}

/**
 * SQLite turns a pinned path into names again. So the owner of a parent folder could supply another
 * database or a WAL, and choose the files that root writes. An immutable database has no WAL.
 */
function openMetadata(file: string): DatabaseSync {
  const name = process.platform === 'linux' ? `${pathToFileURL(file).href}?immutable=1` : file;
  const database = new DatabaseSync(name, { readOnly: true });
  if (hasOpened(file) !== false) return database;
  database.close();
  throw new Error('another program has replaced the folder. Stop that, or name another folder');
}

function originalOf(row: Row): StoredInode & OriginalFile {
  return { ...inodeOf(row), xattrs: xattrsOf(row) };
}

function writeAt({ fd }: fs.promises.FileHandle, data: Uint8Array, position: number): void {
  if (fs.writeSync(fd, data, 0, data.length, position) < data.length)
    throw new Error('the disk is full');
}

function moveToNew(from: string, to: Buffer): void {
  fs.closeSync(fs.openSync(to, 'wx'));
  fs.renameSync(from, to);
}
