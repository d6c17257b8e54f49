import { on } from 'node:events';

import type { Message, ReflectionClient } from './reflection-client.ts';

/** The full names of the gRPC methods. */
export const METHOD = {
  execute: 'quorlite.v1.Sql/Execute',
  query: 'quorlite.v1.Sql/Query',
  batch: 'quorlite.v1.Sql/Batch',
  transaction: 'quorlite.v1.Sql/Transaction',
  changes: 'quorlite.v1.Sql/Changes',
  check: 'grpc.health.v1.Health/Check',
  watch: 'grpc.health.v1.Health/Watch',
  command: 'proto_raft.Raft/ClientCommand',
  send: 'proto_resqlite.ReSqlite/SendSqlCommand',
} as const;

/** A call that a test drives message by message. */
export interface Dialog {
  /** Sends `request`, if given. Returns the next response, or undefined if the call has ended. */
  next(request?: object): Promise<Message | undefined>;
  end(request?: object): void;
  cancel(): void;
}

/** Starts a streaming call. */
export async function dialog(client: ReflectionClient, method: string): Promise<Dialog> {
  const call = await client.open(method);
  // If the call fails, this iterator yields the buffered messages before it throws. The stream's
  // built-in iterator would drop them.
  const responses = on(call, 'data', { close: ['end'], highWaterMark: 1 });
  return {
    next: async (request) => {
      if (request !== undefined) call.write(request);
      return ((await responses.next()).value as Message[] | undefined)?.[0];
    },
    end: (request) => void (request === undefined ? call.end() : call.end(request)),
    cancel: () => call.cancel(),
  };
}

/** A request with one statement. */
export function one(sql: string): object {
  return { statement: { sql } };
}
