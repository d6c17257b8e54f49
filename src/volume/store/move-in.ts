import { posix } from 'node:path';

import { must } from '../../base/pure/assert.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { Logger } from '../../base/pure/logger.ts';
import type { ProblemReport } from '../../base/pure/problems/problem.ts';
import type { Change } from '../../cluster/catalog/ask.ts';
import { Pace } from '../../database/history/pace.ts';
import { emptyFirstPage } from '../../sqlite/pages/first-page.ts';
import { HostNameCheck } from '../core/host-names.ts';
import { Inode, MODE } from '../core/inode.ts';
import { type Attributes, type MetadataChange, type RoomUse, ROOT } from '../core/protocol.ts';
import { isZero, statedBytes, unstoredHeaderOf } from '../core/sqlite-format.ts';
import { NO_XATTRS, xattrBytesOf, type Xattrs } from '../core/xattrs.ts';
import { NAMED_FILES_MAX } from '../past/lost-files.ts';
import { type KnownApplication, storeApplication } from '../tables/application-identity.ts';
import { DROP_BLOBS } from '../tables/extents.ts';
import type { VolumeParts } from '../tables/group.ts';
import { isHole } from '../tables/holes.ts';
import { type LocalFolder, type SourceEntry, UnreadableFile } from '../tables/local-folder.ts';
import { LostXattrs } from '../tables/lost-xattrs.ts';
import { bytesOfName, METADATA_TABLES, PLAIN_METADATA_FORMAT } from '../tables/metadata-schema.ts';
import { outwardTargetOf } from '../tables/volume-path.ts';
import { bytesOfChange } from './held-updates.ts';
import type { VolumeStore } from './store.ts';
import { JOINED_MAX } from './volume-batch.ts';

/** What is moved in. */
export interface MoveInSource {
  readonly folder: Pick<LocalFolder, 'path' | 'hostNames' | 'accessOf' | 'relativeOf'>;
  /** The folder itself, and then each directory before its entries. */
  readonly entries: AsyncIterable<SourceEntry>;
  readonly fingerprint: string | null;
  /** The databases that the application has used through the drivers, by their paths in it. */
  readonly driven: ReadonlyMap<string, string>;
  /** The nodes that run the same application. */
  readonly applications: readonly KnownApplication[];
  /** Gets the size of all content so far, before each piece is written. It may refuse that. */
  readonly claim?: (bytes: number) => Promise<void>;
}

/** Further SQLite files that stay bytes, and links that lead out, are not named in the log. */
const NOTICES_MAX = 100;

/** So many changes share one check of the disks. */
const UNSENT_MAX = 8 * JOINED_MAX.changes;

const UNITS = { bytes: 'bytes', inodes: 'inodes', xattrBytes: 'bytes of extended attributes' };

/**
 * Loads a folder into a volume that has no id yet. It only reads the folder. The volume gets its
 * id last, so after an interruption the next tenure begins again.
 */
export class MoveIn {
  /** How many names were left out, because their files are unreadable. */
  omitted = 0;
  readonly #store: VolumeStore;
  readonly #source: MoveInSource;
  readonly #limits: VolumeStore['limits'];
  readonly #usage = { bytes: 0, inodes: 0, databases: 0, xattrBytes: 0 };
  readonly #hostNames: HostNameCheck;
  readonly #lost: LostXattrs;
  readonly #logger: Logger;
  readonly #pace: Pace;
  readonly #directories = new Map<string, Inode>();
  /** The files with several names, by their identity. */
  readonly #linked = new Map<string | null, Inode>();
  readonly #unsent: MetadataChange[] = [];
  #unsentBytes = 0;
  #writtenBytes = 0;
  #keptAsBytes = 0;
  #outwardLinks = 0;

  constructor(
    store: VolumeStore,
    source: MoveInSource,
    { clock, logger }: Pick<VolumeParts, 'clock' | 'logger'>,
  ) {
    this.#store = store;
    this.#source = source;
    this.#limits = store.limits;
    this.#hostNames = new HostNameCheck(source.folder.hostNames, () => null);
    this.#lost = new LostXattrs(source.folder.path, logger);
    this.#logger = logger;
    this.#pace = new Pace(clock, null);
  }

  /** What the volume lacks of its folder, after `run`. The log has the names. */
  get shortfall(): ProblemReport | null {
    const { name } = this.#store;
    const lacking = [];
    if (this.#outwardLinks > 0)
      lacking.push(`the targets of ${this.#outwardLinks} link(s) that lead out of it`);
    if (this.#lost.files > 0)
      lacking.push(`extended attributes or ACLs of ${this.#lost.files} file(s)`);
    if (lacking.length === 0) return null;
    const message = `The volume ${name} has moved in without ${lacking.join(', and ')}`;
    return { kind: 'move-in-incomplete', subject: name, message };
  }

  /** Returns the id of the volume. @throws {QuorliteError} `configuration` */
  async run(): Promise<string> {
    const { entries, driven, applications } = this.#source;
    await this.#reset();
    for await (const entry of entries) {
      // A socket delivers thousands of small files in one turn, which would delay the heartbeats.
      if (this.#pace.isDue) await this.#pace.pause();
      await this.#add(entry).catch((error: unknown) => this.#omit(entry, error));
    }
    for (const [path, name] of driven) await this.#adopt(path, name);
    this.#lost.finish();
    await this.#flush();
    await this.#store.durable();
    const id = this.#store.newToken();
    await this.#store.metadata.change([
      // Only from now on may an adopted database be dropped with its file.
      ['INSERT OR IGNORE INTO token SELECT token, 0, NULL FROM inode WHERE token NOT NULL'],
      ...applications.flatMap(storeApplication),
      ['UPDATE volume SET id = ?', id],
    ]);
    return id;
  }

  async #reset(): Promise<void> {
    const { fingerprint, driven } = this.#source;
    await this.#store.metadata.change([
      ...METADATA_TABLES,
      ['DROP TABLE IF EXISTS xattr'],
      ...DROP_BLOBS,
      ['DELETE FROM volume'],
      ['INSERT INTO volume VALUES (?, NULL, ?)', BigInt(PLAIN_METADATA_FORMAT), fingerprint],
      ['DELETE FROM entry'],
      ['UPDATE inode SET links = 0'],
    ]);
    await this.#store.clean();
    await this.#store.settled();
    for (const [path, name] of driven) {
      const naming: Change = ['REPLACE INTO naming VALUES (?, ?)', bytesOfName(path), name];
      await this.#store.metadata.change([naming]);
    }
  }

  async #add(entry: SourceEntry): Promise<void> {
    const { path, attributes, xattrs, identity } = entry;
    if (this.#hostNames.isInName(posix.basename(path), attributes.target))
      await this.#store.handle({ kind: 'notice', path, subject: 'host name' });
    this.#warnOfLink(entry);
    const known = this.#linked.get(identity);
    if (known !== undefined) return await this.#link(path, known);
    const inode = await this.#create(path, attributes, xattrs);
    if (identity !== null) this.#linked.set(identity, inode);
    if (entry.isDatabase && this.#usage.databases < this.#limits.databases)
      await this.#fill(inode, entry);
    else if (inode.isFile) await this.#copy(inode, entry);
    if (entry.isSqlite && inode.database === null && this.#keptAsBytes++ < NOTICES_MAX)
      await this.#store.handle({ kind: 'notice', path, subject: 'kept as bytes' });
    await this.#link(path, inode);
  }

  /** The file's inode has no name, so the next tenure deletes what was written of it. */
  #omit({ path, identity }: SourceEntry, error: unknown): void {
    if (!(error instanceof UnreadableFile)) throw error;
    this.#linked.delete(identity);
    const fields = { path: bytesOfName(path).toString(), reason: error.message };
    if (this.omitted++ < NAMED_FILES_MAX) this.#logger.warn?.('The copy lacks a file', fields);
  }

  /** A link that passes through the folder's own path stays inside only if the mount is there. */
  #warnOfLink({ path, attributes }: SourceEntry): void {
    if (attributes.target === null) return;
    const { folder } = this.#source;
    const name = bytesOfName(path).toString();
    const target = bytesOfName(attributes.target).toString();
    const fromTop = outwardTargetOf(name, target);
    if (fromTop === null) return;
    if (folder.relativeOf(posix.resolve('/', folder.path, fromTop)) !== null) return;
    if (this.#outwardLinks++ >= NOTICES_MAX) return;
    this.#logger.warn?.(
      'A link leads out of its volume, so writes through it can change files that the volume ' +
        'does not protect. For a target inside the volume, use a relative link that stays inside',
      { path: posix.join(folder.path, name), target },
    );
  }

  /** Makes the file of a database that the cluster has, with any directories that it lacks. */
  async #adopt(path: string, name: string): Promise<void> {
    const { databases } = this.#store;
    const parent = (await this.#directory(posix.dirname(path))).snapshot();
    const access = (await this.#source.folder.accessOf(path)) ?? {
      mode: MODE.file | 0o600,
      xattrs: NO_XATTRS,
    };
    const inode = await this.#create(path, { ...parent, ...access }, access.xattrs);
    const token = this.#store.newToken();
    await databases.adopt(name, token);
    inode.database = { token, header: unstoredHeaderOf(emptyFirstPage()) };
    await this.#link(path, inode);
  }

  async #directory(path: string): Promise<Inode> {
    if (!this.#directories.has(path)) {
      const parent = await this.#directory(posix.dirname(path));
      await this.#link(path, await this.#create(path, parent.snapshot(), parent.xattrs));
    }
    return must(this.#directories.get(path), () => `${path} was not made`);
  }

  async #create(path: string, attributes: Attributes, given: Xattrs): Promise<Inode> {
    const access = { mode: attributes.mode, xattrs: given };
    const { mode, xattrs } = this.#lost.carry(path, access);
    const ino = ROOT + this.#usage.inodes;
    this.#use('inodes', 1);
    this.#use('xattrBytes', xattrBytesOf(xattrs));
    const size = attributes.target?.length ?? 0;
    const inode = new Inode({ ...attributes, ino, mode, size, links: 0, database: null }, 'store');
    inode.xattrs = xattrs;
    await this.#send({ kind: 'inode', inode: inode.snapshot() });
    if (xattrs.size > 0) await this.#send({ kind: 'xattrs', ino, xattrs });
    return inode;
  }

  async #link(path: string, inode: Inode): Promise<void> {
    inode.links += inode.isDirectory ? 2 : 1;
    if (inode.isDirectory) this.#directories.set(path || '.', inode);
    await this.#send({ kind: 'inode', inode: inode.snapshot() });
    if (inode.ino === ROOT) return;
    const parent = await this.#directory(posix.dirname(path));
    await this.#send({
      kind: 'link',
      parent: parent.ino,
      name: posix.basename(path),
      ino: inode.ino,
    });
    if (!inode.isDirectory) return;
    parent.links++;
    await this.#send({ kind: 'inode', inode: parent.snapshot() });
  }

  async #copy(inode: Inode, { path, read, attributes }: SourceEntry): Promise<void> {
    const { fileBytes } = this.#limits;
    if (attributes.size > fileBytes)
      throw this.#refusal(`${path} has more than ${fileBytes} bytes. Use --exclude`);
    this.#use('bytes', attributes.size);
    for await (const data of read()) {
      if (!isHole(data) && !isZero(data))
        await this.#send({ kind: 'write', ino: inode.ino, position: inode.size, data });
      inode.size += data.length;
    }
  }

  async #fill(inode: Inode, { path, read, readAgain }: SourceEntry): Promise<void> {
    const token = this.#store.newToken();
    let filled = 0;
    let isCopied = false;
    for await (const data of read()) {
      if (filled === 0) {
        this.#usage.databases++;
        inode.database = { token, header: unstoredHeaderOf(data) };
        inode.size = statedBytes(data);
        await this.#flush();
        isCopied = this.#store.prefersCopy(inode.size);
        if (isCopied && readAgain !== undefined) this.#store.offerOriginal(token, readAgain);
        await this.#store.handle({ kind: isCopied ? 'reload' : 'create', token, path });
      }
      filled += data.length;
      this.#writtenBytes += data.length;
      // A copy takes its whole size on each node after the last piece.
      await this.#checkRoom('sqliteFiles', isCopied ? inode.size : data.length);
      await this.#store.handle({ kind: 'fill', token, data, isLast: filled === inode.size });
    }
    if (filled !== inode.size) throw this.#refusal(`${path} is not as long as its header states`);
    // A second reading must precede the source's check for changes.
    if (isCopied && readAgain !== undefined) await this.#store.durable();
  }

  async #checkRoom(use: RoomUse, bytes: number): Promise<void> {
    const { account } = this.#store;
    await this.#source.claim?.(this.#writtenBytes);
    if ((await account.grant({ use, bytes, commit: null }))[use] < bytes)
      throw this.#refusal(`the disk of node ${account.report.node} is full. Free some space`);
  }

  async #send(change: MetadataChange): Promise<void> {
    const bytes = bytesOfChange(change);
    if (this.#unsentBytes + bytes > JOINED_MAX.bytes) await this.#flush();
    this.#unsent.push(change);
    this.#unsentBytes += bytes;
    if (this.#unsent.length === UNSENT_MAX || this.#unsentBytes >= JOINED_MAX.bytes)
      await this.#flush();
  }

  async #flush(): Promise<void> {
    const changes = this.#unsent.splice(0);
    this.#unsentBytes = 0;
    const writes = changes.filter((change) => change.kind === 'write');
    const bytes = writes.reduce((sum, { data }) => sum + data.length, 0);
    this.#writtenBytes += bytes;
    if (bytes > 0) await this.#checkRoom('files', bytes);
    while (changes.length > 0)
      await this.#store.handle({ kind: 'changes', changes: changes.splice(0, JOINED_MAX.changes) });
  }

  #use(what: keyof typeof UNITS, amount: number): void {
    this.#usage[what] += amount;
    if (this.#usage[what] > this.#limits[what])
      throw this.#refusal(
        `a volume has at most ${this.#limits[what]} ${UNITS[what]}. ` +
          'Use --exclude, or several volumes',
      );
  }

  #refusal(reason: string): QuorliteError {
    return new QuorliteError(
      'configuration',
      `Cannot move ${this.#source.folder.path} in: ${reason}`,
    );
  }
}
