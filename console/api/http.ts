/** Requests to the node that served the page. */

/**
 * A failed request. `code` is a server error code from docs/guide/http.md, or one that the
 * console assigns itself, such as `unreachable`.
 */
export class ApiError extends Error {
  readonly code: string;

  constructor(code: string, message: string) {
    super(message);
    this.code = code;
  }
}

/** The options of one HTTP request. */
export interface Call {
  readonly method?: 'POST' | 'PUT' | 'DELETE';
  readonly query?: Readonly<Record<string, string>>;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: unknown;
  readonly signal?: AbortSignal;
  /** True if the request changes no data, even though it uses a method such as POST. */
  readonly onlyReads?: boolean;
}

/** Maximum size of a text or JSON response. Parsing a larger one would freeze the page. */
const RESPONSE_BYTES_MAX = 32_000_000;

/** The `Authorization` header to send. It is kept only in memory, never in browser storage. */
let authorization: Readonly<Record<string, string>> = {};

/**
 * Sets the credentials for all later requests. If `name` is given, `secret` is that user's
 * password. Otherwise `secret` is a token. Two empty strings clear the credentials.
 */
export function setCredentials(name: string, secret: string): void {
  const bytes = new TextEncoder().encode(`${name}:${secret}`);
  if (name !== '')
    authorization = { Authorization: `Basic ${btoa(String.fromCharCode(...bytes))}` };
  else authorization = secret === '' ? {} : { Authorization: `Bearer ${encodeURI(secret.trim())}` };
}

/** Sends a request and returns the response body as a stream. @throws {ApiError} */
export async function open(
  path: string,
  call: Call,
): Promise<ReadableStream<Uint8Array<ArrayBuffer>>> {
  try {
    const response = await fetch(urlOf(path, call), {
      method: call.method ?? 'GET',
      headers: { ...authorization, ...call.headers, 'Content-Type': 'application/json' },
      body: call.body === undefined ? null : JSON.stringify(call.body),
      signal: call.signal ?? null,
      cache: 'no-store',
    });
    if (response.ok) return response.body ?? new Blob().stream();
    throw refusal(call, {
      status: response.status,
      code: response.headers.get('X-QUORLITE-ERROR'),
      text: await response.text(),
    });
  } catch (cause) {
    throw cause instanceof ApiError ? cause : lost(call);
  }
}

/** Sends a request and returns the response body as text. @throws {ApiError} */
export async function fetchText(path: string, call: Call): Promise<string> {
  let isTooLarge = false;
  const body = counted(await open(path, call), (bytes) => {
    isTooLarge = bytes > RESPONSE_BYTES_MAX;
    if (isTooLarge) throw new RangeError('too large');
  });
  return body.text().catch(() => {
    if (!isTooLarge) throw lost(call);
    throw new ApiError(
      'too-large',
      'The request ran, but its result is larger than 32 MB. Select fewer rows or columns.',
    );
  });
}

/**
 * Sends a request and parses the JSON response. An empty response yields null.
 *
 * @throws {ApiError}
 */
export async function fetchJson<T>(path: string, call: Call = {}): Promise<T> {
  return JSON.parse((await fetchText(path, call)) || 'null') as T;
}

/**
 * Downloads a whole response, and reports the bytes received so far to `onBytes`.
 *
 * @throws {ApiError} if the request fails or the download is interrupted
 */
export async function download(
  path: string,
  call: Call,
  onBytes: (bytes: number) => void,
): Promise<Blob> {
  return counted(await open(path, call), onBytes)
    .blob()
    .catch(() => {
      throw new ApiError('unreachable', 'The download was interrupted. Nothing was saved.');
    });
}

/**
 * Uploads a file. It uses `XMLHttpRequest`, because `fetch` cannot report upload progress.
 *
 * @throws {ApiError}
 */
export function upload(
  path: string,
  call: Call & { readonly body: File },
  onBytes: (bytes: number) => void,
): Promise<string> {
  return new Promise((resolve, reject) => {
    const request = new XMLHttpRequest();
    request.open('POST', urlOf(path, call));
    for (const [name, value] of Object.entries(authorization))
      request.setRequestHeader(name, value);
    request.upload.onprogress = ({ loaded }) => onBytes(loaded);
    request.onloadend = () => {
      const { status, responseText: text } = request;
      const code = request.getResponseHeader('X-QUORLITE-ERROR');
      if (status === 200) resolve(text);
      else reject(status === 0 ? lost(call) : refusal(call, { status, code, text }));
    };
    call.signal?.addEventListener('abort', () => request.abort());
    request.send(call.body);
  });
}

/** Builds a request URL. It is relative, so it also works when a proxy adds a path prefix. */
function urlOf(path: string, { query }: Call): string {
  return `..${path}?${new URLSearchParams({ ...query, no_challenge: '' }).toString()}`;
}

function counted(body: ReadableStream<Uint8Array>, onBytes: (bytes: number) => void): Response {
  let bytes = 0;
  const counter = new TransformStream<Uint8Array, Uint8Array>({
    transform(piece, out) {
      bytes += piece.length;
      onBytes(bytes);
      out.enqueue(piece);
    },
  });
  return new Response(body.pipeThrough(counter));
}

function refusal(
  call: Call,
  answer: { status: number; code: string | null; text: string },
): ApiError {
  const { status, code, text } = answer;
  // A status such as 502 without quorlite's error header comes from a proxy, not from the node.
  if (code === null && status > 500) return lost(call);
  const { message } = text.startsWith('{"message"')
    ? (JSON.parse(text) as Error)
    : { message: text.trim() };
  return new ApiError(code ?? 'failed', message || `The node answered with status ${status}.`);
}

function lost({ method, onlyReads, signal }: Call): ApiError {
  const isCancelled = (signal?.reason as Error | undefined)?.name === 'AbortError';
  const reason = isCancelled ? 'You cancelled the request.' : 'The node did not answer.';
  if (method !== undefined && onlyReads !== true) return new ApiError('unknown-outcome', reason);
  return new ApiError(isCancelled ? 'cancelled' : 'unreachable', reason);
}
