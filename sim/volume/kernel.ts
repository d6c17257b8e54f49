import { posix } from 'node:path';

import { assert, must, unreachable } from '../../src/base/pure/assert.ts';
import { markHandled } from '../../src/base/system/failures.ts';
import { holdOf, lastAfter } from '../../src/volume/core/holds.ts';
import { FileError, MODE } from '../../src/volume/core/inode.ts';
import type { ListedEntry } from '../../src/volume/core/listing.ts';
import type { FileHandle } from '../../src/volume/core/open-files.ts';
import type { VolumePorts } from '../../src/volume/core/ports.ts';
import {
  type Answers,
  type Attributes,
  type InodeNumber,
  type Message,
  PAGE_BYTES,
  type Pause,
  PIECE_BYTES,
  type Question,
  ROOT,
  type Steps,
  type StoreRequest,
  type VolumeStart,
} from '../../src/volume/core/protocol.ts';
import { type EntryName, Volume } from '../../src/volume/core/volume.ts';
import type { VolumeStore } from '../../src/volume/store/store.ts';
import { Content, type FileCall, type Folder, madeBy, type ModelInode } from './folder.ts';
import { memoryScratch } from './scratch.ts';
import { modelXattrsOf, xattrChangeOf } from './xattrs.ts';

/** The store of a volume, as a mount uses it. */
export type StorePort = Pick<VolumeStore, 'handle' | 'holdReply' | 'useScratch'>;

/** Runs in a pause of a call. */
type PauseHook = (volume: Volume, pause: Pause) => Promise<void>;

/** The answers of a store whose disks never fill. */
export const AMPLE: Pick<Answers, 'room' | 'space'> = {
  room: {
    files: 1e15,
    local: 1e15,
    sqliteFiles: 1e15,
    rewrites: 1e15,
    changes: 1e15,
    deletions: 1e15,
    surplusBytes: 0,
    quotaBytes: null,
  },
  space: { databaseBytes: 0, freeBytes: 1e15, quotaBytes: null },
};

/** Makes file calls on a volume's core, as the kernel and the mount do. It caches nothing. */
export class SimulatedKernel {
  /** If set, a call that gets `ENOSPC` is repeated when this resolves. */
  onNoSpace: (() => Promise<void>) | null = null;
  /** If set, it is called in each pause that lets other calls run, and may make such calls. */
  onPause: PauseHook | null = null;
  readonly #limits: VolumeStart['limits'];
  readonly #volume: Volume;
  readonly #store: StorePort;
  readonly #scratch: VolumePorts['scratch'];
  readonly #handles = new Map<number, { ino: InodeNumber; handle: FileHandle }>();
  /** The inodes that the current call has looked up. */
  #known: InodeNumber[] = [];

  /** With only a clock for `ports`, scratch files are in memory and nothing is excluded. */
  constructor(store: StorePort, start: VolumeStart, ports: VolumePorts | VolumePorts['nowNs']) {
    this.#store = store;
    this.#limits = start.limits;
    const all =
      typeof ports === 'function'
        ? { scratch: memoryScratch(), excluded: null, nowNs: ports }
        : ports;
    this.#scratch = all.scratch;
    this.#volume = new Volume(start, all);
  }

  /** Resolves when the call returns, with the bytes of a read. */
  async call(call: FileCall, thread = 1): Promise<unknown> {
    const { value: result, held } = await this.#insist(call, thread);
    if (held !== null) await held;
    await this.#run(this.#cleanUp(call), thread);
    return result;
  }

  /** Makes each call in a thread of its own, in order. Resolves when the last one returns. */
  async callTogether(calls: readonly FileCall[]): Promise<void> {
    let last: Promise<void> | null = null;
    for (const [at, call] of calls.entries()) {
      last = (await this.#insist(call, 2 + at)).held;
      if (last !== null) markHandled(last);
    }
    await last;
  }

  /** The local part of a directory's `fsync`. */
  async syncDirectory(path: string): Promise<void> {
    this.#volume.syncDirectory(await this.#run(this.#find(path)));
  }

  /** Reads the whole volume. */
  async readAll(): Promise<Folder> {
    const found = new Map<string, Attributes>();
    await this.#run(this.#walk(ROOT, '', found));
    const distinct = [...new Set(found.values())];
    const inodes: ModelInode[] = [];
    for (const inode of distinct) {
      const { mode, uid, target, links } = inode;
      const names = [...found.values()].filter((other) => other === inode).length;
      assert(isDirectory(inode) || links === names, () => `${names} names have ${links} links`);
      const xattrs = modelXattrsOf(this.#volume.xattrs(inode.ino));
      inodes.push({ mode, uid, target, xattrs, content: await this.#run(this.#contentOf(inode)) });
    }
    const { usedInodes } = await this.#run(this.#volume.space());
    assert(usedInodes === distinct.length + 1, () => `The store has ${usedInodes} inodes`);
    const names = new Map([...found].map(([path, inode]) => [path, distinct.indexOf(inode)]));
    return { names, inodes, handles: new Map() };
  }

  async #insist(call: FileCall, thread: number) {
    for (;;) {
      try {
        return await this.#begin(this.#steps(call), thread);
      } catch (error) {
        if (!(error instanceof FileError) || this.onNoSpace === null) throw error;
        await this.onNoSpace();
      }
    }
  }

  async #run<T>(call: Steps<T>, thread = 1): Promise<T> {
    const { value, held } = await this.#begin(call, thread);
    if (held !== null) await held;
    return value;
  }

  /** Resolves when the mount would take the next call. */
  async #begin<T>(call: Steps<T>, thread: number) {
    const steps = this.#volume.run(call, thread);
    let last: Message | null = null;
    let step = steps.next();
    while (step.done !== true) {
      if (step.value.kind !== 'question') last = lastAfter(last, step.value);
      else if (givesWay(step.value.question)) last = null;
      step = steps.next(await this.#pass(step.value));
    }
    const outcome = step.value;
    if (outcome.kind === 'refused' && outcome.errno === 'ENOSPC') throw new FileError('ENOSPC');
    assert(outcome.kind === 'done', () => `A valid call was refused: ${JSON.stringify(outcome)}`);
    const until = holdOf(outcome.wait, last);
    return { value: outcome.value, held: until && this.#store.holdReply(until) };
  }

  #pass(request: StoreRequest): Promise<unknown> {
    const question = request.kind === 'question' ? request.question : null;
    if (question?.kind === 'limits') return Promise.resolve(this.#limits);
    if (question?.kind === 'stage')
      this.#store.useScratch((places) =>
        [...places].map(({ ino, position }) =>
          this.#scratch.read(ino, { position, length: PAGE_BYTES }),
        ),
      );
    const handle = () => this.#store.handle(structuredClone(request));
    return question !== null && givesWay(question) && this.onPause !== null
      ? this.#interleave(this.onPause, question).then(handle)
      : handle();
  }

  async #interleave(others: PauseHook, pause: Pause): Promise<void> {
    const known = this.#known.splice(0);
    this.onPause = null;
    await others(this.#volume, pause);
    this.onPause = others;
    this.#known.push(...known);
  }

  *#steps(call: FileCall): Steps<unknown> {
    const volume = this.#volume;
    switch (call.kind) {
      case 'open':
        return yield* this.#open(call);
      case 'close':
      case 'close copy':
        return yield* volume.flush(this.#fileOf(call).handle);
      case 'sync':
        return yield* volume.sync(this.#fileOf(call).handle);
      case 'read':
        return new Uint8Array(yield* volume.read(this.#fileOf(call).ino, call));
      case 'write':
        return yield* volume.write(this.#fileOf(call).handle, { ...call, isMapped: false });
      case 'resize':
        return yield* volume.setAttributes(
          this.#fileOf(call).ino,
          { size: call.size },
          this.#fileOf(call).handle,
        );
      case 'make':
        return this.#know(
          yield* volume.make(yield* this.#nameOf(call.path), {
            ...madeBy(call),
            gid: 0,
            device: 0,
            umask: 0,
          }),
        );
      case 'remove':
        yield* this.#find(call.path);
        return yield* volume.remove(yield* this.#nameOf(call.path));
      case 'own':
        return yield* volume.setAttributes(
          yield* this.#find(call.path),
          {
            mode: call.permissions,
            uid: call.uid,
          },
          null,
        );
      case 'confirm':
        return yield* this.#confirm(yield* this.#find(call.path));
      case 'xattr':
        return yield* volume.setXattr(yield* this.#find(call.path), xattrChangeOf(call));
      case 'link':
        return this.#know(
          yield* volume.link(yield* this.#find(call.path), yield* this.#nameOf(call.to)),
        );
      case 'rename':
      case 'exchange': {
        const mode = call.kind === 'rename' ? 'replace' : 'exchange';
        return yield* volume.rename(
          yield* this.#nameOf(call.path),
          yield* this.#nameOf(call.to),
          mode,
        );
      }
      default:
        return unreachable(call);
    }
  }

  #confirm(ino: InodeNumber): Steps<Attributes> {
    const { mode, uid, gid, mtimeNs } = this.#volume.attributes(ino);
    return this.#volume.setAttributes(ino, { mode, uid, gid, mtimeNs }, null);
  }

  /** What the kernel does after a call has returned. */
  *#cleanUp(call: FileCall): Steps {
    if (call.kind === 'close') yield* this.#volume.release(this.#fileOf(call).handle);
    for (const ino of this.#known) this.#volume.forget(ino, 1);
    this.#known = [];
  }

  *#open(call: Extract<FileCall, { kind: 'open' }>): Steps {
    const name = yield* this.#nameOf(call.path);
    const found = yield* this.#volume.lookup(name);
    const { inode, handle } =
      found === null
        ? yield* this.#volume.create(name, { ...madeBy(call), gid: 0, device: 0, umask: 0 })
        : { inode: found, handle: yield* this.#volume.open(found.ino, call) };
    this.#handles.set(call.handle, { ino: this.#know(inode), handle });
  }

  *#walk(parent: InodeNumber, prefix: string, found: Map<string, Attributes>): Steps {
    const entries = (yield* this.#list(parent)).slice(2);
    const { links } = this.#volume.attributes(parent);
    const directories = entries.filter(({ inode }) => isDirectory(inode)).length;
    assert(links === 2 + directories, () => `${prefix} has ${links} links`);
    for (const { name } of entries) {
      const inode = must(
        yield* this.#volume.lookup({ parent, name }),
        () => `${name} is only listed`,
      );
      found.set(prefix + name, inode);
      if (isDirectory(inode)) yield* this.#walk(inode.ino, `${prefix}${name}/`, found);
    }
  }

  /** Reads one entry at a time. */
  *#list(directory: InodeNumber): Steps<ListedEntry[]> {
    const entries: ListedEntry[] = [];
    for (;;) {
      const [next] = yield* this.#volume.list(directory, entries.at(-1)?.offset ?? 0);
      if (next === undefined) return entries;
      entries.push(next);
    }
  }

  *#contentOf({ ino, mode, size }: Attributes): Steps<Content> {
    let content = new Content();
    if ((mode & MODE.type) !== MODE.file) return content;
    yield* this.#volume.open(ino, { truncates: false });
    for (let position = 0; position < size; position += PIECE_BYTES)
      content = content.written(
        position,
        yield* this.#volume.read(ino, { position, length: PIECE_BYTES }),
      );
    return content;
  }

  *#nameOf(path: string): Steps<EntryName> {
    const parent = path.includes('/') ? yield* this.#find(posix.dirname(path)) : ROOT;
    return { parent, name: posix.basename(path) };
  }

  *#find(path: string): Steps<InodeNumber> {
    return this.#know(
      must(yield* this.#volume.lookup(yield* this.#nameOf(path)), () => `The volume lacks ${path}`),
    );
  }

  #know({ ino }: Attributes): InodeNumber {
    this.#known.push(ino);
    return ino;
  }

  #fileOf({ handle }: { readonly handle: number }) {
    return must(this.#handles.get(handle), () => `Handle ${handle} is not open`);
  }
}

/** Whether other calls may run before the answer. */
function givesWay(question: Question): question is Pause & { readonly ino: InodeNumber } {
  return question.kind === 'pause' && question.ino !== null;
}

function isDirectory({ mode }: Pick<Attributes, 'mode'>): boolean {
  return (mode & MODE.type) === MODE.directory;
}
