import { MODE } from '../../src/volume/core/inode.ts';
import type { Draw } from '../common/random.ts';
import { type FileCall, inodeAt, isUnder } from './folder.ts';
import type { Recording } from './recording.ts';
import { drawXattr } from './xattrs.ts';

/** One is no UTF-8, and some look like the companions of a SQLite file. */
const NAMES = ['x', 'y', 'z', 'x-wal', 'y-journal', 'z-shm', '\u00ff \n'];

const LENGTHS = [1, 100, 4096, 16_320, 40_000, 140_000];
const OPEN_MAX = 3;

/** Far enough for a truncation that takes several transactions. */
const FAR_BYTES = 17_000_000;

/** Makes random calls on the files that are not SQLite's. */
export class FileProgram {
  readonly #recording: Recording;
  readonly #draw: Draw;
  /** The open files, and what each has done since it was opened. */
  readonly #open = new Map<number, 'nothing' | 'emptied' | 'changed' | 'synced'>();

  constructor(recording: Recording, draw: Draw) {
    this.#recording = recording;
    this.#draw = draw;
  }

  step(): void {
    const draw = this.#draw;
    if (draw.percent(30)) this.#changeName();
    else if (this.#open.size === 0 || (this.#open.size < OPEN_MAX && draw.percent(20)))
      this.#openFile();
    else this.#useFile(draw.pick([...this.#open.keys()]));
  }

  #openFile(): void {
    const path = this.#anyPath();
    const type = this.#typeOf(path);
    if (type !== null && type !== MODE.file) return;
    const truncates = this.#draw.percent(25);
    const state = truncates ? 'emptied' : 'nothing';
    this.#open.set(this.#recording.open(path, truncates), type === null ? 'changed' : state);
  }

  #useFile(handle: number): void {
    const recording = this.#recording;
    const draw = this.#draw;
    const { names, handles } = recording.folder;
    const hasName = [...names.values()].some((index) => index === handles.get(handle));
    const size = inodeAt(recording.folder, handle).content.size % 100_000;
    const position = draw.pick([0, size, size, draw.below(size + 20_000)]);
    const kind = draw.pick([
      'write',
      'write',
      'write',
      'read',
      'resize',
      'sync',
      'close copy',
      'close',
      'close',
    ] as const);
    if (kind === 'read')
      return recording.add({ kind, handle, position, length: draw.pick(LENGTHS) });
    if (kind === 'write') return this.#write(handle, position);
    if (kind === 'resize' && draw.percent(10)) this.#write(handle, FAR_BYTES);
    recording.add(kind === 'resize' ? { kind, handle, size: position } : { kind, handle });
    const state = this.#open.get(handle);
    if (kind === 'resize') return void this.#open.set(handle, 'changed');
    if (hasName && (kind === 'sync' || state === 'changed' || state === 'synced'))
      recording.promise();
    if (kind === 'sync' && state !== 'nothing') this.#open.set(handle, 'synced');
    if (kind === 'close') this.#open.delete(handle);
  }

  #write(handle: number, position: number): void {
    const start = this.#draw.below(251);
    const data = new Uint8Array(this.#draw.pick(LENGTHS)).map((_, at) => (start + at) % 251);
    this.#recording.write(handle, position, data);
    this.#open.set(handle, 'changed');
  }

  #changeName(): void {
    const call = this.#draw.pick(this.#validCalls(this.#anyPath(), this.#anyPath()));
    this.#recording.add(call);
    const isOfAttributes = call.kind === 'own' || call.kind === 'xattr' || call.kind === 'confirm';
    if (!isOfAttributes || !this.#isBeingWritten(call.path)) this.#recording.promise();
  }

  #isBeingWritten(path: string): boolean {
    const { names, handles } = this.#recording.folder;
    const own = [...this.#open].filter(([handle]) => handles.get(handle) === names.get(path));
    return own.some(([, state]) => state === 'emptied' || state === 'changed');
  }

  #validCalls(path: string, to: string): FileCall[] {
    const draw = this.#draw;
    const { names } = this.#recording.folder;
    const type = this.#typeOf(path);
    if (type === null)
      return [{ kind: 'make', path, target: path.includes('/') || draw.percent(30) ? to : null }];
    const calls: FileCall[] = [
      { kind: 'own', path, permissions: draw.below(0o1000), uid: draw.below(9) },
      { kind: 'confirm', path },
    ];
    if (type !== MODE.symlink)
      calls.push({
        kind: 'xattr',
        path,
        ...drawXattr(draw, inodeAt(this.#recording.folder, path)),
      });
    if (this.#isEmpty(path)) calls.push({ kind: 'remove', path });
    if (isUnder(path, to) || isUnder(to, path) || names.get(path) === names.get(to)) return calls;
    const isDirectory = type === MODE.directory;
    const isAlike = isDirectory === (this.#typeOf(to) === MODE.directory);
    if (!names.has(to) || (isAlike && this.#isEmpty(to))) calls.push({ kind: 'rename', path, to });
    if (names.has(to)) calls.push({ kind: 'exchange', path, to });
    else if (!isDirectory) calls.push({ kind: 'link', path, to });
    return calls;
  }

  /** Returns a path that exists, or one in a directory that does. */
  #anyPath(): string {
    const draw = this.#draw;
    const own = [...this.#recording.folder.names.keys()].filter((path) => !/\.db|^sql/.test(path));
    if (own.length > 0 && draw.percent(own.length * 8)) return draw.pick(own);
    const directories = own.filter((path) => this.#typeOf(path) === MODE.directory);
    return draw.pick(['', ...directories.map((path) => `${path}/`)]) + draw.pick(NAMES);
  }

  #typeOf(path: string): number | null {
    const { folder } = this.#recording;
    return folder.names.has(path) ? inodeAt(folder, path).mode & MODE.type : null;
  }

  #isEmpty(path: string): boolean {
    return ![...this.#recording.folder.names.keys()].some((other) => other.startsWith(`${path}/`));
  }
}
