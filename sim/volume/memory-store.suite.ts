import assert from 'node:assert/strict';

import { toPlain } from '../../src/sqlite/pages/first-page.ts';
import type { HoldKind } from '../../src/volume/core/holds.ts';
import { MODE } from '../../src/volume/core/inode.ts';
import { pageAt } from '../../src/volume/core/page-set.ts';
import {
  ctimesIn,
  type Message,
  type MetadataChange,
  PAGE_BYTES,
  type Question,
  ROOT,
  type StagedPages,
  type StoredInode,
  type StoreRequest,
  type VolumeStart,
} from '../../src/volume/core/protocol.ts';
import { statedBytes } from '../../src/volume/core/sqlite-format.ts';
import { NO_XATTRS, xattrBytesOf, type Xattrs } from '../../src/volume/core/xattrs.ts';
import { LentPart, type ReadLentPages } from '../../src/volume/tables/lent-part.ts';
import { volumeLimits } from '../../src/volume/tables/limits.ts';
import { Content } from './folder.ts';
import { AMPLE } from './kernel.ts';

/** The directory of a new volume. */
export const ROOT_INODE: StoredInode = {
  ino: ROOT,
  mode: MODE.directory,
  uid: 0,
  gid: 0,
  links: 2,
  size: 0,
  device: 0,
  atimeNs: 0n,
  mtimeNs: 0n,
  ctimeNs: 0n,
  target: null,
  database: null,
};

/** Thrown in place of the message at which the machine dies. */
export class Crash extends Error {}

/** A store without a cluster, so that a test can fail over thousands of times. */
export class MemoryStore {
  /** How many more messages it takes. */
  lifetime = Infinity;
  /** All messages, also the lost ones. */
  readonly seen: Message['kind'][] = [];
  readonly notices: string[] = [];
  /** The kept version of each database. */
  readonly kept: Map<string, Content> = new Map();
  readonly #inodes = new Map([[ROOT, ROOT_INODE]]);
  readonly #xattrs = new Map<number, Xattrs>();
  readonly #entries = new Map<string, number>();
  readonly #contents = new Map<number | string, Content>();
  #queue: Message[] = [];
  #commit: Extract<Message, { kind: 'commit' }>[] = [];
  readonly #staged = new Map<string, StagedPages[]>();
  #filled = new Content();
  #starts = 0;
  #readPages: ReadLentPages | null = null;

  /** Begins a tenure, after a failure that `survivors` of the queued messages have survived. */
  start(survivors: (queued: number) => number): VolumeStart {
    this.#queue.length = survivors(this.#queue.length);
    this.#drain();
    this.#commit = [];
    this.#staged.clear();
    this.kept.clear();
    for (const { ino, links, database } of this.#inodes.values()) {
      if (links === 0) this.#inodes.delete(ino);
      if (links === 0) this.#xattrs.delete(ino);
      if (links === 0 || database !== null) this.#contents.delete(ino);
    }
    const plain = [...this.#inodes.values()].filter(({ database }) => database === null);
    const bytes = plain.reduce((sum, { size }) => sum + size, 0);
    const xattrBytes = this.#xattrs.values().reduce((sum, one) => sum + xattrBytesOf(one), 0);
    return {
      rootXattrs: this.#xattrs.get(ROOT) ?? NO_XATTRS,
      hostNames: null,
      root: this.#inodes.get(ROOT) as StoredInode,
      nextIno: Math.max(...this.#inodes.keys()) + 1,
      usage: {
        bytes,
        xattrBytes,
        inodes: this.#inodes.size,
        databases: this.#inodes.size - plain.length,
      },
      limits: volumeLimits(),
      tokenPrefix: `${this.#starts++}.`,
    };
  }

  handle(request: StoreRequest): Promise<unknown> {
    if (request.kind === 'question') return Promise.resolve(this.#answer(request.question));
    if (this.lifetime-- <= 0) throw new Crash();
    this.seen.push(request.kind);
    if (request.kind === 'commit' && request.numbers.length > 0) this.#staged.delete(request.token);
    this.#queue.push(request);
    return Promise.resolve();
  }

  useScratch(readPages: ReadLentPages): void {
    this.#readPages = readPages;
  }

  holdReply(until: HoldKind): Promise<void> {
    const changes = this.#queue.findLastIndex((message) => ctimesIn(message) === null) + 1;
    const unawaited = until === 'earlier' ? this.#queue.splice(changes) : [];
    if (until !== 'pace') this.#drain();
    this.#queue.push(...unawaited);
    return Promise.resolve();
  }

  durable(): Promise<void> {
    this.#drain();
    return Promise.resolve();
  }

  /** Reads the staged pages as late as a new leader may need them. */
  #takeStaged(commit: Extract<Message, { kind: 'commit' }>): void {
    const parts = this.#staged.get(commit.token);
    this.#staged.delete(commit.token);
    assert.ok(parts !== undefined && this.#readPages !== null, 'a commit has no pages');
    for (const part of parts) {
      const bytes = new LentPart(part, this.#readPages).read();
      for (const [at, page] of part.numbers.entries()) {
        const data = bytes.subarray(at * (4 + PAGE_BYTES) + 4);
        this.#commit.push({ ...commit, numbers: [page], data });
      }
    }
  }

  #stage(part: StagedPages): null {
    if (part.isFirst) this.#staged.set(part.token, []);
    this.#staged.get(part.token)?.push(part);
    return null;
  }

  #answer(question: Question): unknown {
    assert.ok(question.kind !== 'turn' && question.kind !== 'limits');
    if (question.kind === 'stage') return this.#stage(question);
    if (question.kind === 'pause' && question.awaits === 'commit') this.#drain();
    if (question.kind === 'pause') return null;
    if (question.kind === 'room' || question.kind === 'space') return AMPLE[question.kind];
    if (question.kind === 'extent' || question.kind === 'seek') return null;
    if (question.kind === 'list') {
      const prefix = `${question.ino}/`;
      const own = [...this.#entries].filter(([key]) => key.startsWith(prefix));
      return {
        entries: own.map(([key, ino]) => ({
          name: key.slice(prefix.length),
          inode: this.#inodes.get(ino),
          xattrs: this.#xattrs.get(ino) ?? NO_XATTRS,
        })),
        hasMore: false,
      };
    }
    this.#drain();
    if (question.kind === 'bytes')
      return this.#of(question.ino).readPadded(question.position, question.length);
    const { token } = question;
    if (question.kind === 'keep version' || question.kind === 'release version') {
      assert.equal(this.kept.delete(token), question.kind === 'release version');
      if (question.kind === 'keep version') this.kept.set(token, this.#of(token));
      return null;
    }
    const pages = question.kind === 'kept pages' ? this.kept.get(token) : this.#of(token);
    assert.ok(pages !== undefined, 'no version is kept');
    if (question.kind === 'page count') return pages.size / PAGE_BYTES;
    assert.ok(question.numbers.every((page) => page * PAGE_BYTES <= pages.size));
    const data = Buffer.concat(
      question.numbers.map((page) => pages.read((page - 1) * PAGE_BYTES, PAGE_BYTES)),
    );
    if (question.numbers[0] === 1) toPlain(data, false);
    return data;
  }

  #drain(): void {
    for (const message of this.#queue) {
      if (message.kind === 'changes') for (const change of message.changes) this.#change(change);
      if (message.kind === 'notice') this.notices.push(message.subject);
      if (message.kind === 'create' || message.kind === 'reload') this.#filled = new Content();
      if (message.kind === 'reload') this.kept.delete(message.token);
      if (message.kind === 'fill')
        this.#filled = this.#filled.written(this.#filled.size, message.data);
      if (message.kind === 'fill' && message.isLast)
        this.#contents.set(message.token, this.#filled);
      if (message.kind === 'commit' && message.numbers.length === 0) this.#takeStaged(message);
      if (message.kind === 'commit') this.#commit.push(message);
      if (message.kind === 'commit' && message.isLast) this.#endCommit(message.token);
    }
    this.#queue = [];
  }

  #endCommit(token: string): void {
    for (const { numbers, data } of this.#commit.splice(0))
      for (const [at, page] of numbers.entries()) {
        assert.ok((page - 1) * PAGE_BYTES <= this.#of(token).size, 'a commit leaves a gap');
        this.#write(token, (page - 1) * PAGE_BYTES, pageAt(data, at));
      }
    const size = statedBytes(this.#of(token).read(0, 100));
    assert.ok(size <= this.#of(token).size, 'a commit lacks its last pages');
    this.#contents.set(token, this.#of(token).resized(size));
  }

  #change(change: MetadataChange): void {
    if (change.kind === 'inode') this.#inodes.set(change.inode.ino, change.inode);
    if (change.kind === 'xattrs') this.#xattrs.set(change.ino, change.xattrs);
    if (change.kind === 'remove') this.#inodes.delete(change.ino);
    if (change.kind === 'link') this.#entries.set(`${change.parent}/${change.name}`, change.ino);
    if (change.kind === 'unlink')
      assert.ok(this.#entries.delete(`${change.parent}/${change.name}`));
    if (change.kind === 'write') this.#write(change.ino, change.position, change.data);
    if (change.kind === 'cut')
      this.#contents.set(change.ino, this.#of(change.ino).resized(change.size));
    if (change.kind === 'release') this.kept.delete(change.token);
    if (change.kind === 'release') assert.ok(this.#contents.delete(change.token));
  }

  #write(key: number | string, position: number, data: Uint8Array): void {
    this.#contents.set(key, this.#of(key).written(position, data));
  }

  #of(key: number | string): Content {
    return this.#contents.get(key) ?? new Content();
  }
}
