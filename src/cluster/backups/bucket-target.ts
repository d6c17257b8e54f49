import { open } from 'node:fs/promises';
import { Readable } from 'node:stream';
import type { ReadableStream } from 'node:stream/web';

import { AwsClient } from 'aws4fetch';

import { belongsTo } from './object-name.ts';
import type { BucketPlace } from './plan.ts';
import type { Target } from './target.ts';

/** The usual size of one part of a multipart upload. S3 requires at least 5 MiB. */
const PART_BYTES = 8 * 1024 * 1024;
/** The maximum number of parts that S3 allows in one upload. */
const PARTS_MAX = 10_000;

/** Timeout of one request, such as the upload of a part. */
const REQUEST_MS = 300_000;

/** Timeout of the request that aborts a failed multipart upload. */
const ABORT_MS = 5000;

/** How many times a request is retried when the service responds with status 429 or 5xx. */
const RETRIES = 3;

interface Request {
  readonly method: 'GET' | 'HEAD' | 'PUT' | 'POST' | 'DELETE';
  readonly query?: string;
  readonly body?: Uint8Array<ArrayBuffer> | string;
}

/** Stores backups as objects in an S3-compatible service. */
export class BucketTarget implements Target {
  readonly place: string;
  /** The URL of the bucket, without a trailing slash. */
  readonly #url: string;
  readonly #client: AwsClient;

  constructor(place: BucketPlace) {
    const { accessKeyId, secretAccessKey, region, bucket, endpoint, forcePathStyle } = place;
    const { protocol, host, pathname } = endpoint;
    const root = pathname.replace(/\/$/, '');
    this.place = `s3://${bucket}`;
    this.#url = forcePathStyle
      ? `${protocol}//${host}${root}/${bucket}`
      : `${protocol}//${bucket}.${host}${root}`;
    const service = 's3';
    this.#client = new AwsClient({
      accessKeyId,
      secretAccessKey,
      region,
      service,
      retries: RETRIES,
    });
  }

  async get(name: string, signal: AbortSignal): Promise<Readable | null> {
    const response = await this.#send(name, { method: 'GET' }, signal);
    const isMissing = response.status === 404;
    if (isMissing && (await response.clone().text()).includes('<Code>NoSuchKey</Code>'))
      return null;
    const body = (await checked(response)).body as ReadableStream<Uint8Array> | null;
    return body === null ? Readable.from([]) : Readable.fromWeb(body, { signal });
  }

  async has(name: string, signal: AbortSignal): Promise<boolean> {
    const response = await this.#send(name, { method: 'HEAD' }, signal);
    return response.status !== 404 && (await checked(response)).ok;
  }

  async put(name: string, path: string, signal: AbortSignal): Promise<void> {
    await using file = await open(path);
    const { size } = await file.stat();
    const partBytes = Math.max(PART_BYTES, Math.ceil(size / PARTS_MAX));
    const read = async (position: number): Promise<Uint8Array<ArrayBuffer>> => {
      const part = new Uint8Array(Math.min(partBytes, size - position));
      await file.read(part, { position });
      return part;
    };
    if (size > partBytes) await this.#putParts(name, { size, partBytes, read }, signal);
    else await this.#fetchText(name, { method: 'PUT', body: await read(0) }, signal);
  }

  async clean(name: string, signal: AbortSignal): Promise<void> {
    const folder = name.slice(0, name.lastIndexOf('/') + 1);
    const query = `?uploads=&prefix=${encodeURIComponent(folder)}`;
    const list = await this.#fetchText('', { method: 'GET', query }, signal);
    for (const [upload] of list.matchAll(/<Upload>.*?<\/Upload>/gs)) {
      const object = elementIn(upload, 'Key');
      if (belongsTo(name, object)) await this.#abort(object, elementIn(upload, 'UploadId'), signal);
    }
  }

  /** Runs a multipart upload. The object is replaced only after all parts have arrived. */
  async #putParts(name: string, { size, partBytes, read }: Parts, signal: AbortSignal) {
    const begun = await this.#fetchText(name, { method: 'POST', query: '?uploads=' }, signal);
    const id = elementIn(begun, 'UploadId');
    try {
      let parts = '';
      for (let number = 1; (number - 1) * partBytes < size; number++) {
        const query = `?partNumber=${number}&uploadId=${encodeURIComponent(id)}`;
        const body = await read((number - 1) * partBytes);
        const response = await this.#send(name, { method: 'PUT', query, body }, signal);
        await (await checked(response)).arrayBuffer();
        const tag = response.headers.get('ETag') ?? '';
        parts += `<Part><PartNumber>${number}</PartNumber><ETag>${tag}</ETag></Part>`;
      }
      const body = `<CompleteMultipartUpload>${parts}</CompleteMultipartUpload>`;
      const query = `?uploadId=${encodeURIComponent(id)}`;
      await this.#fetchText(name, { method: 'POST', query, body }, signal);
    } catch (error) {
      // If the abort request fails too, `clean()` removes the parts before the next upload.
      await this.#abort(name, id, AbortSignal.timeout(ABORT_MS)).catch(() => {});
      throw error;
    }
  }

  async #abort(name: string, id: string, signal: AbortSignal): Promise<void> {
    const query = `?uploadId=${encodeURIComponent(id)}`;
    await this.#fetchText(name, { method: 'DELETE', query }, signal);
  }

  /** Sends a request and returns the response body. */
  async #fetchText(name: string, request: Request, signal: AbortSignal): Promise<string> {
    const text = await (await checked(await this.#send(name, request, signal))).text();
    // When S3 completes a multipart upload, it can send status 200 and then an error in the body.
    if (text.includes('<Error>')) throw new Error(elementIn(text, 'Message'));
    return text;
  }

  async #send(name: string, request: Request, signal: AbortSignal): Promise<Response> {
    const { method, query = '', body = '' } = request;
    const path = name.split('/').map(encodeURIComponent).join('/');
    const bytes = typeof body === 'string' ? Buffer.from(body) : body;
    // S3 uses this hash to verify the request body. The hash is computed asynchronously, so that a
    // large body does not block the main thread.
    const hash = Buffer.from(await crypto.subtle.digest('SHA-256', bytes)).toString('hex');
    // A download is streamed and may be large, so it has no request timeout.
    const limits = method === 'GET' ? [signal] : [signal, AbortSignal.timeout(REQUEST_MS)];
    const options = {
      method,
      headers: { 'X-Amz-Content-Sha256': hash },
      ...(bytes.length === 0 ? {} : { body: bytes }),
      signal: AbortSignal.any(limits),
    };
    try {
      return await this.#client.fetch(`${this.#url}/${path}${query}`, options);
    } catch (error) {
      // Throw the cause, because Node's own message is only "fetch failed".
      throw error instanceof TypeError && error.cause !== undefined ? error.cause : error;
    }
  }
}

/** A file to upload in parts. Every part except the last one is `partBytes` long. */
interface Parts {
  readonly size: number;
  readonly partBytes: number;
  readonly read: (position: number) => Promise<Uint8Array<ArrayBuffer>>;
}

/** Returns `response` if it is successful. Otherwise throws the error that S3 reported. */
async function checked(response: Response): Promise<Response> {
  if (response.ok) return response;
  const text = await response.text();
  const reason = elementIn(text, 'Message') || elementIn(text, 'Code') || response.statusText;
  throw new Error(`the storage service returned HTTP status ${response.status} (${reason})`);
}

/** Returns the text of the first XML element with this name; empty if there is none. */
function elementIn(xml: string, name: string): string {
  return new RegExp(`<${name}>([^<]*)</${name}>`).exec(xml)?.[1] ?? '';
}
