/** Reads the bytes of `volume/past/snapshot-bytes.ts`. */

import fs from 'node:fs';
import path from 'node:path';

import type { Input } from '../../base/system/input.ts';
import type { Progress } from '../../base/system/progress.ts';
import { PIECE_BYTES } from '../../volume/core/protocol.ts';
import {
  SNAPSHOT_VERSION,
  type SnapshotContent,
  type SnapshotManifest,
} from '../../volume/past/snapshot-bytes.ts';

/** A part of a large file, with its bytes. */
export type ReceivedContent = SnapshotContent & { readonly data: Uint8Array };

/** Call `databases`, and then `contents`. */
export class ExportReceiver implements AsyncDisposable {
  readonly #input: Input;
  readonly #progress: Progress;
  #hasMore = true;

  constructor(input: Input, progress: Progress) {
    this.#input = input;
    this.#progress = progress;
  }

  /** Saves each database in `directory`. Returns their files, by token. */
  async databases(directory: string): Promise<Map<string, string>> {
    const files = new Map<string, string>();
    while (!files.has('')) {
      const { databases } = await this.#manifest();
      if (files.size === 0 && databases[0]?.token === '')
        this.#progress.total = databases.reduce((sum, { bytes }) => sum + bytes, 0);
      for (const { token, bytes } of databases) {
        const file = path.join(directory, String(files.size));
        await using handle = await fs.promises.open(file, 'wx');
        for (let left = bytes; left > 0; left -= PIECE_BYTES)
          await handle.writeFile(await this.#take(Math.min(left, PIECE_BYTES)));
        files.set(token, file);
      }
    }
    return files;
  }

  async *contents(): AsyncGenerator<ReceivedContent> {
    while (this.#hasMore) {
      const { content } = await this.#manifest();
      if (content === undefined) continue;
      this.#progress.total = null;
      const bytes = content.kind === 'bytes' ? content.bytes : 0;
      if (!Number.isSafeInteger(content.ino) || bytes > PIECE_BYTES)
        throw new Error('the node has sent a malformed part of a file');
      yield { ...content, data: await this.#take(bytes) };
    }
  }

  /** This also deletes the source's temporary files. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.#input.close();
  }

  async #manifest(): Promise<SnapshotManifest> {
    const length = (await this.#take(4)).readUInt32LE();
    const manifest = JSON.parse(String(await this.#take(length))) as SnapshotManifest;
    if (manifest.version > SNAPSHOT_VERSION)
      throw new Error('the node runs a newer release. Upgrade this command');
    this.#hasMore = !manifest.isLast;
    return manifest;
  }

  async #take(length: number): Promise<Buffer> {
    const bytes = await this.#input.take(length);
    if (bytes.length < length) throw new Error('the node has sent only a part of the volume');
    return bytes;
  }
}
