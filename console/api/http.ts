/** Requests to the node that served the page. */

/** A failed request. `code` is that of docs/http.md, or `unreachable`. */
export class ApiError extends Error {
  readonly code: string;

  constructor(code: string, message: string) {
    super(message);
    this.code = code;
  }
}

/** One request. */
export interface Call {
  readonly method?: 'POST' | 'PUT' | 'DELETE';
  readonly query?: Readonly<Record<string, string>>;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: unknown;
  readonly signal?: AbortSignal;
  /** It changes nothing, although it has a `method`. */
  readonly onlyReads?: boolean;
}

/** Parsing a larger response would freeze the page. */
const RESPONSE_BYTES_MAX = 32_000_000;

/** Credentials exist only here, never in the browser's storage. */
let authorization: Readonly<Record<string, string>> = {};

/** Sets the credentials of all later requests. Without a name, `secret` is a token, or empty. */
export function setCredentials(name: string, secret: string): void {
  const bytes = new TextEncoder().encode(`${name}:${secret}`);
  if (name !== '')
    authorization = { Authorization: `Basic ${btoa(String.fromCharCode(...bytes))}` };
  else authorization = secret === '' ? {} : { Authorization: `Bearer ${encodeURI(secret.trim())}` };
}

/** Sends a request and returns its body as a stream. @throws {ApiError} */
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

/** The body of a response as text. @throws {ApiError} */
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
      'The request ran, but its result is above 32 MB. Select fewer rows or columns.',
    );
  });
}

/** The body of a response as JSON; null if it is empty. @throws {ApiError} */
export async function fetchJson<T>(path: string, call: Call = {}): Promise<T> {
  return JSON.parse((await fetchText(path, call)) || 'null') as T;
}

/** A complete download; a broken one fails. @throws {ApiError} */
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

/** Posts a file; `fetch` cannot report the progress of that. @throws {ApiError} */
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

/** Relative, so that a proxy can serve the node under a prefix. */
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
  // A proxy answered in place of the node.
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
