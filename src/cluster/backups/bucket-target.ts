import { open } from 'node:fs/promises';
import { Readable } from 'node:stream';

import { belongsTo } from './object-name.ts';
import type { BucketPlace } from './plan.ts';
import { elementIn, S3Client, unlessMissing } from './s3.ts';
import type { Target } from './target.ts';

/** The usual size of one part of a multipart upload. S3 requires at least 5 MiB. */
const PART_BYTES = 8 * 1024 * 1024;
/** The maximum number of parts that S3 allows in one upload. */
const PARTS_MAX = 10_000;

/** Timeout of the request that aborts a failed multipart upload. */
const ABORT_MS = 5000;

/** How often each request is sent. The pauses in between add up to 11 s. */
const ATTEMPTS = 8;

/** Stores backups as objects in an S3-compatible service. */
export class BucketTarget implements Target {
  readonly place: string;
  readonly #client: S3Client;

  constructor(place: BucketPlace) {
    this.place = `s3://${place.bucket}`;
    this.#client = new S3Client(place, ATTEMPTS);
  }

  async get(name: string, signal: AbortSignal): Promise<Readable | null> {
    const pieces = await this.#client.download(name, signal);
    return pieces && Readable.from(pieces, { objectMode: false });
  }

  async has(name: string, signal: AbortSignal): Promise<boolean> {
    return (
      (await this.#client.send({ method: 'HEAD', name }, signal).catch(unlessMissing)) !== null
    );
  }

  async versions(name: string, signal: AbortSignal): Promise<string[]> {
    const names: string[] = [];
    for await (const object of this.#client.list(folderOf(name), '', signal))
      if (belongsTo(name, object)) names.push(object);
    return names;
  }

  async put(name: string, path: string, signal: AbortSignal): Promise<void> {
    await using file = await open(path);
    const { size } = await file.stat();
    const partBytes = Math.max(PART_BYTES, Math.ceil(size / PARTS_MAX));
    const read = async (position: number): Promise<Uint8Array> => {
      const part = new Uint8Array(Math.min(partBytes, size - position));
      await file.read(part, { position });
      return part;
    };
    if (size > partBytes) await this.#putParts(name, { size, partBytes, read }, signal);
    else await this.#client.send({ method: 'PUT', name, body: await read(0) }, signal);
  }

  async clean(name: string, signal: AbortSignal): Promise<void> {
    const query = `?uploads=&prefix=${encodeURIComponent(folderOf(name))}`;
    const { body } = await this.#client.send({ method: 'GET', name: '', query }, signal);
    for (const [upload] of String(body).matchAll(/<Upload>.*?<\/Upload>/gs)) {
      const object = elementIn(upload, 'Key');
      if (belongsTo(name, object)) await this.#abort(object, elementIn(upload, 'UploadId'), signal);
    }
  }

  /** Runs a multipart upload. The object is replaced only after all parts have arrived. */
  async #putParts(name: string, { size, partBytes, read }: Parts, signal: AbortSignal) {
    const begun = await this.#client.send({ method: 'POST', name, query: '?uploads=' }, signal);
    const id = elementIn(String(begun.body), 'UploadId');
    try {
      let parts = '';
      for (let number = 1; (number - 1) * partBytes < size; number++) {
        const query = `?partNumber=${number}&uploadId=${encodeURIComponent(id)}`;
        const body = await read((number - 1) * partBytes);
        const { tag } = await this.#client.send({ method: 'PUT', name, query, body }, signal);
        parts += `<Part><PartNumber>${number}</PartNumber><ETag>${tag}</ETag></Part>`;
      }
      const body = Buffer.from(`<CompleteMultipartUpload>${parts}</CompleteMultipartUpload>`);
      const query = `?uploadId=${encodeURIComponent(id)}`;
      await this.#client.send({ method: 'POST', name, query, body }, signal);
    } catch (error) {
      // If the abort request fails too, `clean()` removes the parts before the next upload.
      await this.#abort(name, id, AbortSignal.timeout(ABORT_MS)).catch(() => {});
      throw error;
    }
  }

  async #abort(name: string, id: string, signal: AbortSignal): Promise<void> {
    const query = `?uploadId=${encodeURIComponent(id)}`;
    await this.#client.send({ method: 'DELETE', name, query }, signal);
  }
}

/** A file to upload in parts. Every part except the last one is `partBytes` long. */
interface Parts {
  readonly size: number;
  readonly partBytes: number;
  readonly read: (position: number) => Promise<Uint8Array>;
}

function folderOf(name: string): string {
  return name.slice(0, name.lastIndexOf('/') + 1);
}
