import type { FileSystem, Heap, VirtualFile } from './files.ts';

/** In-memory files, used for temporary files and for test databases. */
export class MemoryFiles implements FileSystem {
  readonly #files = new Map<string, Content>();

  open(name: string | null, heap: Heap): VirtualFile {
    if (name === null) return new MemoryFile(new Content(), heap);
    let content = this.#files.get(name);
    if (content === undefined) {
      content = new Content();
      this.#files.set(name, content);
    }
    return new MemoryFile(content, heap);
  }

  /** The content of a file, valid until its next change; empty when there is no such file. */
  read(name: string): Uint8Array {
    const { bytes, size } = this.#files.get(name) ?? new Content();
    return bytes.subarray(0, size);
  }

  /** Creates a file, or replaces its content. The file must not be open. */
  write(name: string, bytes: Uint8Array): void {
    const content = new Content();
    content.resize(bytes.length);
    content.bytes.set(bytes);
    this.#files.set(name, content);
  }

  exists(name: string): boolean {
    return this.#files.has(name);
  }

  remove(name: string): void {
    this.#files.delete(name);
  }
}

/** A growable buffer. Only the first `size` bytes are valid. */
class Content {
  bytes: Uint8Array<ArrayBuffer> = new Uint8Array();
  size = 0;

  resize(size: number): void {
    if (size > this.bytes.length) {
      const grown = new Uint8Array(Math.max(size, 2 * this.bytes.length));
      grown.set(this.bytes.subarray(0, this.size));
      this.bytes = grown;
    } else if (size < this.size) this.bytes.fill(0, size, this.size);
    this.size = size;
  }
}

/** An open in-memory file. It has no locking, so callers must avoid concurrent writers. */
class MemoryFile implements VirtualFile {
  readonly #content: Content;
  readonly #heap: Heap;

  constructor(content: Content, heap: Heap) {
    this.#content = content;
    this.#heap = heap;
  }

  read(to: number, length: number, offset: number): number {
    const { bytes, size } = this.#content;
    const end = Math.min(offset + length, size);
    if (end <= offset) return 0;
    this.#heap.bytes.set(bytes.subarray(offset, end), to);
    return end - offset;
  }

  write(from: number, length: number, offset: number): void {
    if (offset + length > this.#content.size) this.#content.resize(offset + length);
    this.#content.bytes.set(this.#heap.bytes.subarray(from, from + length), offset);
  }

  truncate(size: number): void {
    this.#content.resize(size);
  }

  size(): number {
    return this.#content.size;
  }

  lock(): boolean {
    return true;
  }

  pragma(): null {
    return null;
  }

  // An in-memory file has nothing to sync, unlock or release.
  sync(): void {}
  unlock(): void {}
  committed(): void {}
  close(): void {}
}
