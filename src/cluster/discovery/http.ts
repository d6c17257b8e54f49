import type { IncomingMessage } from 'node:http';
import type { SecureContext } from 'node:tls';

import { HttpClient } from '../../base/net/http-client.ts';
import { SYSTEM_CLOCK } from '../../base/system/system.ts';
import { withTimeout } from '../../base/system/waiting.ts';

/** Timeout of one request, including reading the response. */
const REQUEST_MS = 5000;

/** Maximum response size. A normal response is one small value or an error. */
const RESPONSE_BYTES_MAX = 1024 * 1024;

/** How much of an error response is quoted in the error message. */
const REASON_CHARACTERS_MAX = 200;

/** TLS settings for server verification and the client certificate; empty for plain HTTP. */
export interface TlsOptions {
  readonly secureContext?: SecureContext;
  readonly rejectUnauthorized?: boolean;
  readonly servername?: string;
}

/** An HTTP request. `fetch` is not used because it does not accept custom certificates. */
export interface HttpRequest {
  readonly url: URL;
  readonly method: 'GET' | 'PUT' | 'POST';
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string;
  readonly tls: TlsOptions;
}

/** Sends a request and returns the response body; null for status 404. */
export async function ask(asked: HttpRequest, signal: AbortSignal): Promise<string | null> {
  const limit = { clock: SYSTEM_CLOCK, timeoutMs: REQUEST_MS, signal };
  const { status, text } = await withTimeout(limit, (limited) => exchange(asked, limited));
  if (status === 404) return null;
  if (status === 200) return text;
  const reason = text.trim().slice(0, REASON_CHARACTERS_MAX);
  throw new Error(`the server returned HTTP status ${status} (${reason})`);
}

/** Parses `host:port`, optionally prefixed with `http://` or `https://`; null if malformed. */
export function serverUrl(text: string, scheme: string): URL | null {
  const url = URL.parse(text.includes('://') ? text : `${scheme}://${text}`);
  const isServer = url !== null && /^https?:$/.test(url.protocol) && url.href === `${url.origin}/`;
  return isServer ? url : null;
}

async function exchange(
  { url, method, headers, body, tls }: HttpRequest,
  signal: AbortSignal,
): Promise<{ readonly status: number; readonly text: string }> {
  const http = new HttpClient(() => tls);
  try {
    const response = await http.send(url, { method, headers, body, signal, idleMs: 0 });
    return { status: response.statusCode ?? 0, text: await textOf(response) };
  } finally {
    http.close();
  }
}

async function textOf(response: IncomingMessage): Promise<string> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of response as AsyncIterable<Buffer>) {
    bytes += chunk.length;
    if (bytes > RESPONSE_BYTES_MAX) throw new Error('the response is too large');
    chunks.push(chunk);
  }
  return Buffer.concat(chunks).toString('utf8');
}
