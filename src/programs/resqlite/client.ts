import { setTimeout as delay } from 'node:timers/promises';

import { Client, connectivityState, credentials, Metadata, status } from '@grpc/grpc-js';

import { loadService } from '../../base/net/proto.ts';
import { must } from '../../base/pure/assert.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { Address } from '../../base/pure/ids.ts';
import { newKey } from '../../replication/standalone/kept-results.ts';
import { type ClientCommandResponse, RAFT_SERVICE } from '../../server/grpc/resqlite.ts';
import { KEY_METADATA, MEMBERS_METADATA } from './protocol.ts';

/**
 * The client tries all known nodes up to five times, with these pauses between the rounds.
 * Together, the pauses are long enough for an election to finish.
 */
const PAUSES_MS = [100, 400, 1500, 3000];
const CONNECT_MS = 2000;
/** Timeout of one call. It is longer than the server's timeout for reaching a majority. */
const CALL_MS = 12_000;

/**
 * gRPC channel options. The first option keeps channels from sharing connections. Otherwise, a new
 * channel would have to wait out the reconnect delay of an earlier, failed connection.
 *
 * The second option raises the message size limit. A result can triple in size, because each
 * invalid UTF-8 byte in it becomes a three-byte replacement character.
 */
const CHANNEL = { 'grpc.use_local_subchannel_pool': 1, 'grpc.max_receive_message_length': 2 ** 23 };

const RETRIED = new Set([status.FAILED_PRECONDITION, status.UNAVAILABLE, status.UNKNOWN]);
const METHOD = must(loadService(RAFT_SERVICE)['ClientCommand'], () => 'ClientCommand is missing');

/** The request message of the `ClientCommand` RPC. */
export type ClientRequest = { readonly command: string } | { readonly query: string };

/** A client that discovers the leader automatically and sends it one request at a time. */
export class ResqliteClient {
  /**
   * Whether the server supports idempotency keys. If not, a command that may have been executed
   * must not be resent.
   */
  #supportsKeys = false;
  #members: readonly Address[];
  #current: { readonly address: Address; readonly client: Client } | null = null;

  constructor(servers: readonly Address[]) {
    this.#members = servers;
  }

  /**
   * Sends a request and resolves with the rows as text. Retries reuse the idempotency key.
   *
   * @throws {QuorliteError} `sql`, `no-leader`, or `unknown-outcome` if the command may have run
   */
  async send(request: ClientRequest): Promise<string> {
    const key = newKey();
    const pauses = [...PAUSES_MS];
    const tried = new Set<Address>();
    let isUnknown = false;
    let reason = '';
    for (let hint = this.#current?.address ?? ''; ;) {
      const address = [hint, ...this.#members].find((one) => one !== '' && !tried.has(one));
      if (address === undefined) {
        if (pauses.length === 0) break;
        await delay(pauses.shift());
        tried.clear();
        continue;
      }
      tried.add(address);
      const response = await this.#call(address, request, key);
      const code = response.responseStatus;
      ({ newLeaderId: hint, queryResponse: reason } = response);
      if (code === status.OK) return reason;
      if (code === status.ABORTED) throw new QuorliteError('sql', reason);
      isUnknown ||= code === status.UNKNOWN && 'command' in request;
      if (!RETRIED.has(code) || (isUnknown && !this.#supportsKeys)) break;
    }
    if (!isUnknown) throw new QuorliteError('no-leader', `not executed: ${reason}`);
    const advice = 'unknown outcome; check whether the command was applied before you repeat it';
    throw new QuorliteError('unknown-outcome', `${advice} (${reason})`);
  }

  close(): void {
    this.#current?.client.close();
    this.#current = null;
  }

  async #call(
    address: Address,
    request: ClientRequest,
    key: string,
  ): Promise<ClientCommandResponse> {
    const fail = (responseStatus: status, queryResponse: string): ClientCommandResponse => {
      this.close();
      return { responseStatus, queryResponse, newLeaderId: '' };
    };
    const client = await this.#connect(address);
    if (client === null) return fail(status.UNAVAILABLE, `cannot connect to ${address}`);
    const metadata = new Metadata();
    metadata.set(KEY_METADATA, key);
    const { promise, resolve } = Promise.withResolvers<ClientCommandResponse>();
    const call = client.makeUnaryRequest(
      METHOD.path,
      METHOD.requestSerialize,
      (bytes) => METHOD.responseDeserialize(bytes) as ClientCommandResponse,
      request,
      metadata,
      { deadline: Date.now() + CALL_MS },
      (error, response) =>
        resolve(response ?? fail(status.UNKNOWN, `${address}: ${error?.details}`)),
    );
    call.on('metadata', (received: Metadata) => {
      const members = received.get(MEMBERS_METADATA).join(',');
      if (members === '') return;
      this.#supportsKeys = true;
      this.#members = members.split(',').map((member) => member.trim());
    });
    return await promise;
  }

  /** Connects before sending, so that a connection failure means the command was not executed. */
  async #connect(address: Address): Promise<Client | null> {
    if (this.#current?.address !== address) this.close();
    this.#current ??= {
      address,
      client: new Client(address, credentials.createInsecure(), CHANNEL),
    };
    const { client } = this.#current;
    const channel = client.getChannel();
    const deadline = Date.now() + CONNECT_MS;
    for (;;) {
      const state = channel.getConnectivityState(true);
      if (state === connectivityState.READY) return client;
      if (state === connectivityState.TRANSIENT_FAILURE || Date.now() >= deadline) return null;
      await new Promise((resolve) => {
        channel.watchConnectivityState(state, deadline, resolve);
      });
    }
  }
}
