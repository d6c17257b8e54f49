import type { InodeNumber, Message } from '../core/protocol.ts';

/** At this size, the counts are halved, so that old writes fade. */
const FADING_BYTES = 1024 ** 3;

/** A file is named only if its lead proves that it has got this part of all bytes. */
const LEAD_SHARE = 1 / 4;

/** Finds the ordinary file that gets most of the written bytes, by Boyer and Moore's vote. */
export class BusiestFile {
  #candidate: InodeNumber | null = null;
  #leadBytes = 0;
  #totalBytes = 0;

  /** Null unless one file stands out. */
  get ino(): InodeNumber | null {
    return this.#leadBytes > this.#totalBytes * LEAD_SHARE ? this.#candidate : null;
  }

  onMessage(message: Message): void {
    if (message.kind !== 'changes') return;
    for (const change of message.changes) if (change.kind === 'write') this.#count(change);
  }

  #count({ ino, data }: { readonly ino: InodeNumber; readonly data: Uint8Array }): void {
    this.#totalBytes += data.length;
    this.#leadBytes += ino === this.#candidate ? data.length : -data.length;
    if (this.#leadBytes < 0) this.#candidate = ino;
    this.#leadBytes = Math.abs(this.#leadBytes);
    if (this.#totalBytes < FADING_BYTES) return;
    this.#totalBytes /= 2;
    this.#leadBytes /= 2;
  }
}
