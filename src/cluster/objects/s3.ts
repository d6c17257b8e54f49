/** Requests to one bucket of an S3-compatible service, for backups and for the archive. */

import { createHash, webcrypto } from 'node:crypto';
import { type IncomingMessage, STATUS_CODES } from 'node:http';
import { isIP } from 'node:net';
import { buffer } from 'node:stream/consumers';

import { knownContext } from '../../base/net/authorities.ts';
import { HttpClient } from '../../base/net/http-client.ts';
import { hasCode, messageOf } from '../../base/pure/errors.ts';
import { isError } from '../../base/pure/realms.ts';
import { SYSTEM_CLOCK } from '../../base/system/system.ts';
import { retry } from '../../base/system/waiting.ts';
import type { OnObjectSize, OnProgress, Range } from './object-store.ts';
import type { BucketPlace } from './places.ts';
import { type Credentials, loadProvider } from './s3-credentials.ts';
import { ListingError, ListingProgress, parseListing } from './s3-listing.ts';
import { type Service, withProfile } from './s3-service.ts';
import { elementIn, rootOf } from './s3-xml.ts';

/** A connection that transfers nothing for this long is given up. */
const IDLE_MS = 30_000;

const PAUSES = { pauseMs: 100, pauseMsMax: 5000 };

/** The error codes of S3 and R2 below status 500 after which the same request can succeed. */
const PASSING = new Set([
  'BadDigest',
  'ClientDisconnect',
  'ConditionalRequestConflict',
  'ExpiredToken',
  'IncompleteBody',
  'OperationAborted',
  'RequestTimeout',
  'XAmzContentSHA256Mismatch',
]);

/** The statuses below 500 after which a request can succeed. 200 has an error as its body. */
const PASSING_STATUSES = new Set([200, 408, 429]);

/** So much of an object is enough to tell it from an error page. */
const SNIFFED_BYTES = 256;

/** A request for one object, or for the bucket if the name is empty. */
export interface S3Request {
  readonly method: 'GET' | 'HEAD' | 'PUT' | 'POST' | 'DELETE';
  readonly name: string;
  readonly query?: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: Uint8Array;
  readonly onProgress?: OnProgress | undefined;
}

/** An error that the service has reported. */
export class S3Error extends Error {
  readonly status: number;
  readonly code: string;

  constructor(status: number, xml: string) {
    const code = elementIn(xml, 'Code');
    const fallback = status === 200 ? 'with an error page' : STATUS_CODES[status];
    const reason = elementIn(xml, 'Message') || code || fallback;
    super(`the storage service returned HTTP status ${status} (${reason})`);
    [this.status, this.code] = [status, code];
  }

  /** Whether the service does not understand the request, or does not offer what it asks for. */
  get isRefusal(): boolean {
    return this.status === 501 || (this.status === 400 && !PASSING.has(this.code));
  }
}

/** The lookup of credentials has failed. AWS's providers do their own retries. */
class CredentialsError extends Error {}

/** Signs and sends requests, and repeats those that fail for a passing reason. */
export class S3Client {
  readonly #place: BucketPlace;
  readonly #attempts: number;
  readonly #http = new HttpClient(() => ({ secureContext: knownContext() }));
  readonly #signingKeys = new Map<string, ArrayBuffer>();
  #service: Service | null = null;
  #provider: Promise<() => Promise<Credentials>> | null = null;

  constructor(place: BucketPlace, attempts: number) {
    this.#place = place;
    this.#attempts = attempts;
  }

  /** Sends a request, and returns the whole response. @throws {S3Error} or a network error */
  send(request: S3Request, signal: AbortSignal): Promise<{ body: Buffer; tag: string }> {
    return this.#retry(signal, async () => {
      const response = await this.#open(request, signal);
      const body = await buffer(reporting(response, request.onProgress));
      checkNoErrorPage(request.method, body);
      return { body, tag: response.headers.etag ?? '' };
    });
  }

  /** Streams an object, and resumes after a broken connection. Returns null if it is missing. */
  async download(name: string, signal: AbortSignal): Promise<AsyncIterable<Uint8Array> | null> {
    const open = (headers: Record<string, string>): Promise<IncomingMessage> =>
      this.#retry(signal, () => this.#open({ method: 'GET', name, headers }, signal));
    const first = await this.unlessMissing(name, open({}), signal);
    const attempts = this.#attempts;
    return first && resumed(first, open, () => attempts * Number(!signal.aborted));
  }

  /** Returns what an object has of a range; null if it is missing. */
  async getRange(
    name: string,
    range: Range,
    signal: AbortSignal,
    onProgress?: OnProgress,
  ): Promise<Uint8Array | null> {
    const asked = this.#retry(signal, () => this.#askForRange(name, range, signal));
    const part = await this.unlessMissing(name, asked, signal);
    if (part !== 'unproven') return part;
    // HTTP lets a service ignore a range. The whole object has the right bytes in any case.
    const pieces = await this.download(name, signal);
    return pieces && cut(reporting(pieces, onProgress), range);
  }

  /** Yields the names that begin with `prefix` and come after `after`, a page at a time. */
  async *list(
    prefix: string,
    after: string,
    signal: AbortSignal,
    onSize?: OnObjectSize,
  ): AsyncGenerator<string[]> {
    const known = `?list-type=2&prefix=${encodeURIComponent(prefix)}`;
    const progress = new ListingProgress();
    let more = after === '' ? '' : `&start-after=${encodeURIComponent(after)}`;
    for (;;) {
      const { body } = await this.send({ method: 'GET', name: '', query: known + more }, signal);
      const page = parseListing(String(body), prefix);
      progress.check(page);
      // Consoles and some services list a folder as an object whose key ends with a slash.
      const objects = page.objects.filter(({ key }) => !key.endsWith('/'));
      if (onSize !== undefined)
        for (const { key, bytes } of objects) {
          if (bytes === null) throw new ListingError('has an entry without a size');
          onSize(key, bytes);
        }
      yield objects.map(({ key }) => key);
      if (page.token === null) return;
      more = `&continuation-token=${encodeURIComponent(page.token)}`;
    }
  }

  /**
   * Returns the answer to a request for the object `name`, or null if the bucket lacks that object.
   * A missing bucket and a wrong endpoint give status 404 too, and are errors.
   */
  async unlessMissing<T>(name: string, answer: Promise<T>, signal: AbortSignal): Promise<T | null> {
    try {
      return await answer;
    } catch (error) {
      const isNotFound = error instanceof S3Error && error.status === 404;
      if (!isNotFound || error.code === 'NoSuchBucket') throw error;
      // The first page of a listing proves that the bucket exists.
      if (error.code !== 'NoSuchKey') await this.list(name, '', signal).next();
      return null;
    }
  }

  async #askForRange(
    name: string,
    range: Range,
    signal: AbortSignal,
  ): Promise<Uint8Array | 'unproven'> {
    let response = await this.#openRange(name, range, signal);
    const wholeBytes = Number(response?.headers['content-length']);
    // Alibaba OSS ignores a range that ends beyond the object.
    if (
      response?.statusCode === 200 &&
      range.offset > 0 &&
      wholeBytes < range.offset + range.bytes
    ) {
      response.destroy();
      const rest = { offset: range.offset, bytes: wholeBytes - range.offset };
      response = rest.bytes > 0 ? await this.#openRange(name, rest, signal) : null;
    }
    if (response === null) {
      // The answer for the first byte has the object's size, which proves the refusal right.
      const first = await this.#openRange(name, { offset: 0, bytes: 1 }, signal);
      first?.destroy();
      const objectBytes = (first && partIn(first))?.objectBytes ?? Infinity;
      return objectBytes <= range.offset ? new Uint8Array() : 'unproven';
    }
    const part = partIn(response);
    const end = Math.min(range.offset + range.bytes, part?.objectBytes ?? 0);
    if (part?.start !== range.offset || part.end !== end) {
      response.destroy();
      return 'unproven';
    }
    const body = await buffer(response);
    return body.length === end - range.offset ? body : 'unproven';
  }

  /** Resolves with null if the service says that the range is beyond the object. */
  #openRange(name: string, range: Range, signal: AbortSignal): Promise<IncomingMessage | null> {
    const headers = { range: `bytes=${range.offset}-${range.offset + range.bytes - 1}` };
    return this.#open({ method: 'GET', name, headers }, signal).catch(unlessBeyond);
  }

  #retry<T>(signal: AbortSignal, attempt: () => Promise<T>): Promise<T> {
    let attemptsLeft = this.#attempts;
    const when = (error: unknown): boolean => {
      signal.throwIfAborted();
      if (--attemptsLeft <= 0 || !isPassing(error)) return false;
      if (error instanceof S3Error && error.code === 'ExpiredToken') this.#provider = null;
      return true;
    };
    return retry({ ...PAUSES, clock: SYSTEM_CLOCK, deadline: Infinity, signal, when }, attempt);
  }

  /** Resolves when a successful response begins. */
  async #open(request: S3Request, signal: AbortSignal): Promise<IncomingMessage> {
    const { method, name, query = '', body = new Uint8Array() } = request;
    this.#service ??= await withProfile(this.#place);
    const { region, endpoint } = this.#service;
    const path = name.split('/').map(encodeURIComponent).join('/');
    const url = `${bucketUrlOf(this.#place, endpoint)}/${path}${query}`;
    // A large body is hashed on another thread.
    const hash = await webcrypto.subtle.digest('SHA-256', body as Uint8Array<ArrayBuffer>);
    const headers = {
      ...request.headers,
      'x-amz-content-sha256': Buffer.from(hash).toString('hex'),
      // A bucket with Object Lock refuses uploads without it.
      ...(method === 'PUT'
        ? { 'content-md5': createHash('md5').update(body).digest('base64') }
        : {}),
    };
    const { AwsV4Signer } = await import('aws4fetch');
    const cache = this.#signingKeys;
    const { accessKeyId, secretAccessKey, sessionToken } = await this.#credentials(region);
    const keys = { accessKeyId, secretAccessKey, ...(sessionToken ? { sessionToken } : {}) };
    const datetime = new Date(SYSTEM_CLOCK.calendar()).toISOString().replace(/[:-]|\.\d+/g, '');
    const scope = { service: 's3', region, datetime };
    const signer = new AwsV4Signer({ method, url, headers, cache, ...scope, ...keys });
    const signed = Object.fromEntries((await signer.sign()).headers);
    const outgoing = { method, headers: signed, body, signal, idleMs: IDLE_MS };
    const response = await this.#http.send(new URL(url), outgoing);
    const status = response.statusCode ?? 0;
    const wantsWhole = method === 'GET' && request.headers?.['range'] === undefined;
    if (status >= 300 || (wantsWhole && status !== 200))
      throw new S3Error(status, String(await buffer(response)));
    return response;
  }

  async #credentials(region: string): Promise<Credentials> {
    if (this.#place.accessKeyId !== '') return this.#place;
    this.#provider ??= loadProvider(region, this.#http);
    try {
      return await (
        await this.#provider
      )();
    } catch (cause) {
      const remedy = 'Set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or give the machine a role';
      throw new CredentialsError(`no AWS credentials (${messageOf(cause)}). ${remedy}`, { cause });
    }
  }
}

/** S3 can send status 200 and then an error, and a proxy can send a page of its own. */
function checkNoErrorPage(method: S3Request['method'], body: Buffer): void {
  // While S3 completes a multipart upload, it sends any number of spaces.
  const root = rootOf(String(method === 'GET' ? body.subarray(0, SNIFFED_BYTES) : body));
  if (/^(?:error|html)$/i.test(root)) throw new S3Error(200, String(body));
}

/** Returns null if `error` says that a range is beyond its object, and throws it otherwise. */
function unlessBeyond(error: unknown): null {
  if (error instanceof S3Error && error.status === 416) return null;
  throw error;
}

/** Returns the part of its object that a response claims to have. `end` is exclusive. */
function partIn({
  headers,
}: IncomingMessage): { start: number; end: number; objectBytes: number } | null {
  const match = /^bytes (\d+)-(\d+)\/(\d+|\*)$/.exec(headers['content-range'] ?? '');
  if (match === null) return null;
  const objectBytes = match[3] === '*' ? Infinity : Number(match[3]);
  return { start: Number(match[1]), end: Number(match[2]) + 1, objectBytes };
}

async function* reporting(
  pieces: AsyncIterable<Uint8Array>,
  onProgress: OnProgress | undefined,
): AsyncGenerator<Uint8Array> {
  for await (const piece of pieces) {
    onProgress?.();
    yield piece;
  }
}

/** Returns a range of the object that `pieces` make up, and reads no further. */
async function cut(pieces: AsyncIterable<Uint8Array>, { offset, bytes }: Range): Promise<Buffer> {
  const kept: Uint8Array[] = [];
  let position = 0;
  for await (const piece of pieces) {
    if (position + piece.length > offset)
      kept.push(piece.subarray(Math.max(0, offset - position), offset + bytes - position));
    position += piece.length;
    if (position >= offset + bytes) break;
  }
  return Buffer.concat(kept);
}

/** Returns the URL of a bucket, without a trailing slash. */
function bucketUrlOf({ bucket, forcePathStyle }: BucketPlace, endpoint: URL): string {
  const { protocol, host, hostname, pathname } = endpoint;
  const root = pathname.replace(/\/$/, '');
  // An address has no subdomains, and a wildcard certificate covers only one label.
  const isAddress = isIP(hostname.replaceAll(/[[\]]/g, '')) !== 0 || hostname === 'localhost';
  const usesPath = forcePathStyle || isAddress || (protocol === 'https:' && bucket.includes('.'));
  return usesPath
    ? `${protocol}//${host}${root}/${bucket}`
    : `${protocol}//${bucket}.${host}${root}`;
}

function isPassing(error: unknown): boolean {
  if (hasCode(error, 'configuration')) return false;
  if (error instanceof S3Error && error.isRefusal) return false;
  if (error instanceof S3Error)
    return error.status >= 500 || PASSING_STATUSES.has(error.status) || PASSING.has(error.code);
  const code = isError(error) && 'code' in error ? String(error.code) : '';
  return !(error instanceof CredentialsError) && !/CERT|SIGNATURE|ERR_INVALID/.test(code);
}

/** Yields a response, and asks for the rest of the same version whenever it breaks off. */
async function* resumed(
  first: IncomingMessage,
  open: (headers: Record<string, string>) => Promise<IncomingMessage>,
  attempts: () => number,
): AsyncGenerator<Uint8Array> {
  const { etag } = first.headers;
  for (let [response, received, failures] = [first, 0, 0]; ;) {
    try {
      for await (const piece of response as AsyncIterable<Buffer>) {
        if (received === 0) checkNoErrorPage('GET', piece);
        [received, failures] = [received + piece.length, 0];
        yield piece;
      }
      return;
    } catch (error) {
      if (error instanceof S3Error) throw error;
      if (etag === undefined || ++failures >= attempts()) throw error;
    }
    response = await open({ range: `bytes=${received}-`, 'if-match': etag });
    // A service can ignore the range or the condition.
    const part = partIn(response);
    const isRest = part?.start === received && part.end === part.objectBytes;
    if (isRest && (response.headers.etag ?? etag) === etag) continue;
    response.destroy();
    throw new Error('the download broke off, and the storage service cannot resume it');
  }
}
