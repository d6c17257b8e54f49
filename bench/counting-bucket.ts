/** A bucket in memory, with the calls of S3 that an archive makes. It checks no signature. */

import { once } from 'node:events';
import { createServer, type IncomingMessage, type OutgoingHttpHeaders } from 'node:http';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';

import { must } from '../src/base/pure/assert.ts';
import { NO_KEY } from '../src/cluster/objects/s3.suite.ts';

const PATH = '/bucket/';

/** S3 lists so many keys in one answer. */
const PAGE_KEYS = 1000;

/** One request. The bytes are those of the bodies. */
export interface BucketRequest {
  readonly method: string;
  /** The name of the object, or the prefix of a listing. */
  readonly name: string;
  readonly sentBytes: number;
  readonly receivedBytes: number;
}

interface Answer {
  readonly status: number;
  readonly headers?: OutgoingHttpHeaders;
  readonly body?: Buffer | string;
}

/** Records each request. A listing has the method `LIST`. */
export class CountingBucket implements Disposable {
  readonly objects: Map<string, Buffer> = new Map();
  readonly requests: BucketRequest[] = [];
  /** The parts of each unfinished multipart upload, by the name of its object. */
  readonly #parts = new Map<string, Buffer[]>();
  readonly #server = createServer((request, response) => {
    this.#serve(request).then(
      ({ status, headers, body }) => response.writeHead(status, headers).end(body),
      () => response.destroy(),
    );
  });

  static async start(): Promise<CountingBucket> {
    const bucket = new CountingBucket();
    await once(bucket.#server.listen(0, '127.0.0.1'), 'listening');
    return bucket;
  }

  get url(): string {
    const { port } = this.#server.address() as AddressInfo;
    return `s3://bucket?endpoint=http://127.0.0.1:${port}`;
  }

  [Symbol.dispose](): void {
    this.#server.close().closeAllConnections();
  }

  async #serve(request: IncomingMessage): Promise<Answer> {
    const { pathname, searchParams: query } = new URL(request.url ?? '', 'http://127.0.0.1');
    const sent = await buffer(request);
    const prefix = query.get('prefix');
    const method = prefix === null ? String(request.method) : 'LIST';
    const name = prefix ?? decodeURIComponent(pathname.slice(PATH.length));
    let answer: Answer;
    if (prefix !== null) answer = this.#list(prefix, query);
    else if (query.size > 0) answer = this.#uploadInParts(name, query, sent);
    else answer = this.#access(name, request, sent);
    const receivedBytes = method === 'HEAD' ? 0 : (answer.body?.length ?? 0);
    this.requests.push({ method, name, sentBytes: sent.length, receivedBytes });
    return answer;
  }

  #access(name: string, { method, headers }: IncomingMessage, sent: Buffer): Answer {
    const object = this.objects.get(name);
    if (method === 'PUT') {
      if (headers['if-none-match'] === '*' && object !== undefined) return { status: 412 };
      this.objects.set(name, sent);
      return { status: 200 };
    }
    if (method === 'DELETE') {
      this.objects.delete(name);
      return { status: 204 };
    }
    if (object === undefined) return { status: 404, body: NO_KEY };
    return headers.range === undefined
      ? { status: 200, body: object }
      : partOf(object, headers.range);
  }

  #uploadInParts(name: string, query: URLSearchParams, sent: Buffer): Answer {
    if (query.has('uploads')) {
      this.#parts.set(name, []);
      return { status: 200, body: '<Begun><UploadId>1</UploadId></Begun>' };
    }
    const parts = must(this.#parts.get(name), () => `No upload of ${name} has begun`);
    if (query.has('partNumber')) {
      parts[Number(query.get('partNumber')) - 1] = sent;
      return { status: 200 };
    }
    this.#parts.delete(name);
    // A request to abort the upload has no body.
    if (sent.length > 0) this.objects.set(name, Buffer.concat(parts));
    return { status: 200, body: '<CompleteMultipartUploadResult/>' };
  }

  #list(prefix: string, query: URLSearchParams): Answer {
    if (query.has('uploads')) return { status: 200, body: '<ListMultipartUploadsResult/>' };
    const after = query.get('continuation-token') ?? query.get('start-after') ?? '';
    const found = [...this.objects].filter(([key]) => key.startsWith(prefix) && key > after);
    const page = found.toSorted(([a], [b]) => (a < b ? -1 : 1)).slice(0, PAGE_KEYS);
    const isTruncated = found.length > PAGE_KEYS;
    const elements = [
      element('IsTruncated', isTruncated),
      isTruncated ? element('NextContinuationToken', page[PAGE_KEYS - 1]?.[0]) : '',
      ...page.map(([key, { length }]) => entryOf(key, length)),
    ];
    return { status: 200, body: element('ListBucketResult', elements.join('')) };
  }
}

function partOf(object: Buffer, range: string): Answer {
  const [, first, last] = must(/^bytes=(\d+)-(\d*)$/.exec(range), () => `Bad range ${range}`);
  const start = Number(first);
  if (start >= object.length) return { status: 416 };
  const body = object.subarray(start, last === '' ? undefined : Number(last) + 1);
  const headers = { 'content-range': `bytes ${start}-${start + body.length - 1}/${object.length}` };
  return { status: 206, headers, body };
}

/** An entry has the fields of S3, so that a listing has its real size. */
function entryOf(key: string, bytes: number): string {
  const fields = {
    Key: key,
    LastModified: new Date(0).toISOString(),
    ETag: `&quot;${'0'.repeat(32)}&quot;`,
    Size: bytes,
    StorageClass: 'STANDARD',
  };
  const elements = Object.entries(fields).map(([name, value]) => element(name, value));
  return element('Contents', elements.join(''));
}

function element(name: string, content: unknown): string {
  return `<${name}>${String(content)}</${name}>`;
}
