/** The parts of the NATS packages that we use. Their own declarations fail our type check. */

import { QuorliteError } from '../../base/pure/errors.ts';

/** A connection to a NATS server. */
export interface Connection {
  readonly info?: { readonly max_payload: number; readonly connect_urls?: readonly string[] };
  close(): Promise<void>;
}

/** JetStream's API for managing streams. */
export interface Streams {
  names(subject: string): { next(): Promise<string[]> };
  info(name: string): Promise<{ readonly config: { readonly max_msg_size: number } }>;
  add(stream: Readonly<Record<string, unknown>>): Promise<unknown>;
}

/** The exports of the packages. */
export interface Nats {
  readonly connect: (options: Readonly<Record<string, unknown>>) => Promise<Connection>;
  readonly credsAuthenticator: (file: Uint8Array) => unknown;
  readonly nkeyAuthenticator: (seed: Uint8Array) => unknown;
  readonly jetstream: (
    connection: Connection,
    options: { readonly timeout: number },
  ) => {
    publish(subject: string, text: string, options: { readonly msgID: string }): Promise<unknown>;
  };
  readonly jetstreamManager: (
    connection: Connection,
    options?: { readonly checkAPI: boolean; readonly timeout: number },
  ) => Promise<{ readonly streams: Streams }>;
}

const PACKAGES = ['@nats-io/transport-node', '@nats-io/jetstream'];

/** Loads the optional NATS packages on demand. */
export async function loadNats(): Promise<Nats> {
  try {
    const modules = await Promise.all(PACKAGES.map((name) => import(name) as Promise<object>));
    return Object.assign({}, ...modules) as Nats;
  } catch (cause) {
    const text = `Cannot use NATS: install the packages ${PACKAGES.join(' and ')}`;
    throw new QuorliteError('configuration', text, { cause });
  }
}
