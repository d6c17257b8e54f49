import { must } from '../../../base/pure/assert.ts';
import type { MappableHandle, MappingEvent } from '../../core/mappings.ts';
import type { FileHandle, ThreadId } from '../../core/open-files.ts';
import type { InodeNumber } from '../../core/protocol.ts';
import { bytesOfName } from '../../tables/metadata-schema.ts';
import { ProcessMaps } from './process-maps.ts';

/** So many files are flushed in case they are mapped. With more, asking /proc is cheaper. */
const UNPROVEN_MAX = 4;

/** A thread that has opened mappable files. */
interface OpeningThread {
  readonly maps: ProcessMaps;
  readonly handles: Set<MappableHandle>;
}

/** The node's list of the mappable files of a volume. It chooses the files for a flush. */
export class MappableFiles {
  /** The files whose pages have come from a mapping. */
  readonly mapped: Set<InodeNumber> = new Set();
  /** The other files. The next ones for `nextInTurn` come first. */
  readonly #unproven = new Set<InodeNumber>();
  readonly #handles = new Map<FileHandle, MappableHandle>();
  readonly #handleCounts = new Map<InodeNumber, number>();
  /** The path with which each file has become mappable. */
  readonly #paths = new Map<InodeNumber, string>();
  readonly #threads = new Map<ThreadId, OpeningThread>();

  get isEmpty(): boolean {
    return this.#handles.size === 0;
  }

  get all(): Iterable<InodeNumber> {
    return this.#handleCounts.keys();
  }

  /** The deepest path that has all mapped files, or without any, all mappable ones. */
  get commonPath(): string {
    let common: string | null = null;
    for (const ino of this.mapped.size > 0 ? this.mapped : this.all) {
      const path = must(this.#paths.get(ino), () => `Inode ${ino} has no path`);
      common ??= path;
      while (common !== '' && common !== path && !path.startsWith(`${common}/`))
        common = common.slice(0, Math.max(0, common.lastIndexOf('/')));
    }
    return common ?? '';
  }

  has(ino: InodeNumber): boolean {
    return this.#handleCounts.has(ino);
  }

  onEvent(event: MappingEvent): void {
    if (event.kind === 'mappable') return this.#add(event);
    if (event.kind === 'unmappable') return this.#remove(event.handle);
    this.#unproven.delete(event.ino);
    this.mapped.add(event.ino);
  }

  /** Returns the files that may be mapped, although none of their pages has arrived. */
  async suspects(): Promise<InodeNumber[]> {
    if (this.#unproven.size <= UNPROVEN_MAX) return [...this.#unproven];
    const found: (readonly InodeNumber[])[] = [];
    // One read at a time leaves the other threads of the pool to the journal.
    for (const { maps, handles } of Array.from(this.#threads.values())) {
      const inos = await maps.read((ino) => this.has(ino));
      found.push(inos ?? Array.from(handles, ({ ino }) => ino));
    }
    return found.flat();
  }

  /** Returns a few other files each time. A process may map a file that another has opened. */
  nextInTurn(): InodeNumber[] {
    const next = this.#unproven.values().take(UNPROVEN_MAX).toArray();
    for (const ino of next) {
      this.#unproven.delete(ino);
      this.#unproven.add(ino);
    }
    return next;
  }

  #add(opened: MappableHandle & { readonly path: string }): void {
    const { handle, ino, thread } = opened;
    const opener = this.#threads.get(thread) ?? {
      maps: new ProcessMaps(thread),
      handles: new Set<MappableHandle>(),
    };
    opener.handles.add(opened);
    this.#threads.set(thread, opener);
    this.#handles.set(handle, opened);
    this.#paths.set(ino, bytesOfName(opened.path).toString());
    this.#handleCounts.set(ino, (this.#handleCounts.get(ino) ?? 0) + 1);
    if (!this.mapped.has(ino)) this.#unproven.add(ino);
  }

  #remove(handle: FileHandle): void {
    const unknown = (): string => `Handle ${handle} was not mappable`;
    const opened = must(this.#handles.get(handle), unknown);
    const { ino, thread } = opened;
    const { handles } = must(this.#threads.get(thread), unknown);
    const left = must(this.#handleCounts.get(ino), unknown) - 1;
    this.#handles.delete(handle);
    handles.delete(opened);
    if (handles.size === 0) this.#threads.delete(thread);
    this.#handleCounts.set(ino, left);
    if (left > 0) return;
    this.#handleCounts.delete(ino);
    this.#paths.delete(ino);
    this.#unproven.delete(ino);
    this.mapped.delete(ino);
  }
}
