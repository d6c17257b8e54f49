import { memoryShare } from '../../base/system/memory.ts';

/** Its `flush` calls `remove`. */
interface Recorder {
  flush(): void;
}

/** Limits the entries that all recorders of a node collect for their next blocks. */
export class UnflushedEntries {
  /** The memory of each recorder. The one that has waited longest comes first. */
  readonly #sizes = new Map<Recorder, number>();
  #bytes = 0;

  /** Counts an entry, and flushes recorders while all have too much. */
  add(recorder: Recorder, bytes: number): void {
    this.#sizes.set(recorder, (this.#sizes.get(recorder) ?? 0) + bytes);
    this.#bytes += bytes;
    for (const oldest of this.#sizes.keys()) {
      if (this.#bytes <= memoryShare('history')) return;
      oldest.flush();
    }
  }

  /** Call it when a recorder has flushed, or is closed. */
  remove(recorder: Recorder): void {
    this.#bytes -= this.#sizes.get(recorder) ?? 0;
    this.#sizes.delete(recorder);
  }
}
