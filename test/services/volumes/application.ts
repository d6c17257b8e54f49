/** What a test says about its application, and helpers to write that. */

import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { type IncomingMessage, request } from 'node:http';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { crc32 } from 'node:zlib';

/** The application listens on this port of its machine's loopback interface. */
export const PORT = 8080;

/** The working directory. Each machine sees its own files at this path. */
export const WORK = '/run/netns/work';

export const EMAIL = 'tester@example.com';
export const PASSWORD = 'Only-for-this-test-1';

/** A small upload spans several blocks of a volume, and a large one goes to a blob. */
const UPLOAD_BYTES = { small: 70_001, large: 300_001 };

/** Ends only requests that hang. */
export const REQUEST_MS = 120_000;

/** Rejects unless the application at `url` shows the effect of an action. */
export type Check = (url: string) => Promise<void>;

/** Stores something under a new `name`, and resolves as soon as that is acknowledged. */
export type Action = (url: string, name: string) => Promise<Check>;

export interface Application {
  /** Its name for the script `install`. */
  readonly name: string;
  readonly volumes: readonly string[];
  readonly excludes: readonly string[];
  /** Further options of the nodes. */
  readonly flags?: readonly string[];
  /** A shell command. */
  readonly command: string;
  readonly env: Readonly<Record<string, string>>;
  /** If set, clients come through `--proxy`, and the nodes also get these options. */
  readonly proxy?: readonly string[];
  /** A port at which clients bypass that proxy. */
  readonly directPort?: number;
  /** Fills the working directory of a new machine. */
  readonly deploy?: (directory: string) => void;
  /** A path that answers 200 once the application serves, or a check that passes then. */
  readonly health: string | Check;
  readonly setUp?: (url: string) => Promise<void>;
  /** Each kind of action has one client. */
  readonly actions: Readonly<Record<string, Action>>;
  /** The path of each SQLite file, by the name of the database that it must be. */
  readonly databases: Readonly<Record<string, string>>;
  /** A shell command that fails if other files are damaged. */
  readonly inspect?: string;
}

/** Returns a path in the folder that the script `install` has made for an application. */
export function installed(name: string, ...path: string[]): string {
  return join(homedir(), '.cache/quorlite/applications', name, ...path);
}

/** Sends requests with the same headers. Each rejects unless its status is a success. */
export class HttpApi {
  readonly headers: Record<string, string>;

  constructor(headers: Record<string, string> = {}) {
    this.headers = headers;
  }

  /**
   * Sends a form as it is, and any other body as JSON, on a new connection. It avoids `fetch`,
   * which can crash when a server closes the connection after a large body.
   */
  async send(
    method: string,
    url: string,
    body?: object,
  ): Promise<{ cookie: string; bytes: Buffer }> {
    const isJson = body !== undefined && !(body instanceof FormData);
    const encoded = isJson ? Response.json(body) : new Response(body);
    const content = await encoded.bytes();
    const headers = { ...Object.fromEntries(encoded.headers), ...this.headers };
    const options = { method, headers, agent: false, signal: AbortSignal.timeout(REQUEST_MS) };
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      request(url, options, resolve).on('error', reject).end(content);
    });
    const bytes = await buffer(response);
    if (Number(response.statusCode) >= 300)
      throw new Error(`${method} ${url}: ${response.statusCode} ${bytes.toString()}`);
    return { cookie: response.headers['set-cookie']?.[0]?.split(';')[0] ?? '', bytes };
  }

  async json<T = Record<string, string>>(method: string, url: string, body?: object): Promise<T> {
    const { bytes } = await this.send(method, url, body);
    return JSON.parse(bytes.toString()) as T;
  }

  /** Checks that the JSON at `path` has the string `value`. */
  shows(path: string, value: string): Check {
    return async (url) => {
      const text = JSON.stringify(await this.json('GET', url + path));
      assert.ok(text.includes(JSON.stringify(value)), `${path} lacks ${value}: ${text}`);
    };
  }

  /** Checks that `path` has exactly the content of the upload `name`. */
  serves(path: string, name: string): Check {
    return async (url) => {
      const { bytes } = await this.send('GET', url + path);
      assert.ok(contentOf(name).equals(bytes), `${path} has ${bytes.length} other bytes`);
    };
  }
}

/** Returns the bytes of the upload `name`. */
export function contentOf(name: string): Buffer<ArrayBuffer> {
  const outputLength = UPLOAD_BYTES[crc32(name) % 2 === 0 ? 'small' : 'large'];
  return Buffer.from(createHash('shake128', { outputLength }).update(name).digest());
}

/** Returns a form with the upload `name` in `field`. */
export function formOf(field: string, name: string): FormData {
  const form = new FormData();
  form.set(field, new Blob([contentOf(name)]), `${name}.zip`);
  return form;
}

/** An action that replaces one value. That must be the last acknowledged one, or a later one. */
export function replacing(value: {
  readonly write: (url: string, name: string) => Promise<unknown>;
  readonly read: (url: string) => Promise<string>;
}): Action {
  let allowed: string[] = [];
  const check: Check = async (url) => {
    const found = await value.read(url);
    assert.ok(allowed.includes(found), `the value is ${found}, and not ${allowed.join(' or ')}`);
  };
  return async (url, name) => {
    allowed.push(name);
    await value.write(url, name);
    allowed = [name];
    return check;
  };
}
