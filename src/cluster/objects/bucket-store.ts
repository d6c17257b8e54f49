import { isExternal, nullIf } from '../../base/system/failures.ts';
import { timeoutSignal } from '../../base/system/system.ts';
import {
  type Content,
  type Creation,
  type ObjectStore,
  type OnObjectSize,
  type OnProgress,
  type Range,
  rangesOf,
} from './object-store.ts';
import type { BucketPlace } from './places.ts';
import { elementIn, elementsIn, rootOf } from './s3-xml.ts';
import { S3Client, S3Error, type S3Request } from './s3.ts';

/** The usual size of one part of a multipart upload. S3 requires at least 5 MiB. */
const PART_BYTES = 8 * 1024 * 1024;
/** The maximum number of parts that S3 allows in one upload. */
const PARTS_MAX = 10_000;

/** Timeout of the request that aborts a failed multipart upload. */
const ABORT_MS = 5000;

/** A listing of several pages with this many names is not in order by chance. */
const SORTED_NAMES_MIN = 100;

/** Options of `BucketStore`. */
export interface BucketOptions {
  /** What precedes every name: nothing, or a path with its last slash. */
  readonly prefix: string;
  /** How often each request is sent. */
  readonly attempts: number;
  /** Ends all requests. */
  readonly signal: AbortSignal;
}

/** The objects in a bucket of an S3-compatible service. */
export class BucketStore implements ObjectStore {
  readonly place: string;
  readonly #client: S3Client;
  readonly #prefix: string;
  readonly #signal: AbortSignal;
  /** Whether the service is known to list in order. Only then can a listing start in the middle. */
  #isSorted = false;

  constructor(place: BucketPlace, { prefix, attempts, signal }: BucketOptions) {
    this.place = `s3://${place.bucket}/${prefix}`.slice(0, -1);
    this.#client = new S3Client(place, attempts);
    this.#prefix = prefix;
    this.#signal = signal;
  }

  async has(name: string): Promise<boolean> {
    try {
      await this.#send({ method: 'HEAD', name });
      return true;
    } catch (error) {
      if (!(error instanceof S3Error && error.status === 404)) throw error;
      // The answer to HEAD has no body, so a missing bucket looks like a missing key.
      return (await this.get(name, { offset: 0, bytes: 1 })) !== null;
    }
  }

  async get(name: string, range?: Range, onProgress?: OnProgress): Promise<Uint8Array | null> {
    if (range !== undefined)
      return this.#client.getRange(this.#prefix + name, range, this.#signal, onProgress);
    return (await this.#sendUnlessMissing({ method: 'GET', name, onProgress }))?.body ?? null;
  }

  stream(name: string): Promise<AsyncIterable<Uint8Array> | null> {
    return this.#client.download(this.#prefix + name, this.#signal);
  }

  async put(name: string, content: Content): Promise<void> {
    const { bytes } = content;
    const partBytes = Math.max(PART_BYTES, Math.ceil(bytes / PARTS_MAX));
    if (bytes > partBytes) await this.#putParts(name, content, partBytes);
    else await this.#send({ method: 'PUT', name, body: await content.read({ offset: 0, bytes }) });
  }

  async create(name: string, body: Uint8Array): Promise<Creation> {
    try {
      await this.#send({ method: 'PUT', name, headers: { 'if-none-match': '*' }, body });
      return 'created';
    } catch (error) {
      if (error instanceof S3Error && error.status === 412) return 'exists';
      // If the request is wrong for another reason, one without the condition will tell.
      if (error instanceof S3Error && error.isRefusal) return 'unsupported';
      throw error;
    }
  }

  async *list(
    folder: string,
    after = '',
    onSize?: OnObjectSize,
  ): AsyncGenerator<readonly string[]> {
    const start = this.#isSorted && after !== '' ? this.#prefix + after : '';
    const seen = { pages: 0, names: 0, last: '', isSorted: true };
    const onKey: OnObjectSize | undefined =
      onSize && ((key, bytes) => onSize(key.slice(this.#prefix.length), bytes));
    for await (const keys of this.#client.list(this.#prefix + folder, start, this.#signal, onKey)) {
      for (const key of keys) {
        seen.isSorted &&= key > seen.last;
        seen.last = key;
      }
      seen.pages++;
      seen.names += keys.length;
      yield keys.map((key) => key.slice(this.#prefix.length)).filter((name) => name > after);
    }
    if (seen.pages > 1 && seen.names >= SORTED_NAMES_MIN) this.#isSorted = seen.isSorted;
  }

  async remove(name: string): Promise<void> {
    await this.#sendUnlessMissing({ method: 'DELETE', name });
  }

  async clean(folder: string, isOwn: (name: string) => boolean): Promise<void> {
    const query = `?uploads=&prefix=${encodeURIComponent(this.#prefix + folder)}`;
    const { body } = await this.#client.send({ method: 'GET', name: '', query }, this.#signal);
    for (const upload of elementsIn(String(body), 'Upload')) {
      const key = elementIn(upload, 'Key');
      const id = elementIn(upload, 'UploadId');
      // Without an id, the request to abort an upload could delete the object.
      if (id === '' || !key.startsWith(this.#prefix + folder)) continue;
      const name = key.slice(this.#prefix.length);
      if (isOwn(name)) await this.#abort(name, id, this.#signal);
    }
  }

  /** Runs a multipart upload. The object is replaced only after all parts have arrived. */
  async #putParts(name: string, content: Content, partBytes: number): Promise<void> {
    const begun = await this.#send({ method: 'POST', name, query: '?uploads=' });
    const id = elementIn(String(begun.body), 'UploadId');
    if (id === '') throw new Error('the storage service has not begun the multipart upload');
    try {
      let parts = '';
      for (const [at, range] of rangesOf(content, partBytes).entries()) {
        const query = `?partNumber=${at + 1}&uploadId=${encodeURIComponent(id)}`;
        const body = await content.read(range);
        const { tag } = await this.#send({ method: 'PUT', name, query, body });
        parts += `<Part><PartNumber>${at + 1}</PartNumber><ETag>${tag}</ETag></Part>`;
      }
      const body = Buffer.from(`<CompleteMultipartUpload>${parts}</CompleteMultipartUpload>`);
      const query = `?uploadId=${encodeURIComponent(id)}`;
      const completed = await this.#send({ method: 'POST', name, query, body });
      // Status 200 comes before the work, so only the body says that the object exists.
      if (!rootOf(String(completed.body)).includes('CompleteMultipartUpload'))
        throw new Error('the storage service has not confirmed the multipart upload');
    } catch (error) {
      // If the abort request fails too, `clean()` removes the parts before the next upload.
      await this.#abort(name, id, timeoutSignal(ABORT_MS)).catch(nullIf(isExternal));
      throw error;
    }
  }

  async #abort(name: string, id: string, signal: AbortSignal): Promise<void> {
    const query = `?uploadId=${encodeURIComponent(id)}`;
    await this.#send({ method: 'DELETE', name, query }, signal);
  }

  #sendUnlessMissing(request: S3Request): Promise<{ readonly body: Buffer } | null> {
    const key = this.#prefix + request.name;
    return this.#client.unlessMissing(key, this.#send(request), this.#signal);
  }

  #send(request: S3Request, signal: AbortSignal = this.#signal): ReturnType<S3Client['send']> {
    return this.#client.send({ ...request, name: this.#prefix + request.name }, signal);
  }
}
