import { type Answer } from '../load/answer.ts';
import { Connection, type Target } from '../load/connection.ts';
import type { SqlClient, Statement } from './increment.ts';

/** A minimal client for transactions over Hrana (libSQL's protocol) on HTTP. */
export class HranaClient implements SqlClient {
  readonly #connection: Connection;
  #waiting: PromiseWithResolvers<Answer['body']> = Promise.withResolvers();
  #baton: string | null = null;

  /** Connects to `target`. @throws if the connection fails */
  static async open(target: Target): Promise<HranaClient> {
    const client: HranaClient = new HranaClient(
      await Connection.open(target, {
        onAnswer: ({ body }) => client.#waiting.resolve(body),
        onFailure: (error) => client.#waiting.reject(error),
      }),
    );
    return client;
  }

  constructor(connection: Connection) {
    this.#connection = connection;
  }

  async ask(...statements: readonly Statement[]): Promise<number> {
    const requests = statements.map(([sql, ...parameters]) => {
      const args = parameters.map((value) => ({ type: 'integer', value: String(value) }));
      return { type: 'execute', stmt: { sql, args } };
    });
    const body = JSON.stringify({ baton: this.#baton, requests });
    const head = `POST /v3/pipeline HTTP/1.1\r\nHost: bench\r\nContent-Length: ${body.length}\r\n`;
    this.#waiting = Promise.withResolvers();
    this.#connection.send(Buffer.from(`${head}Content-Type: application/json\r\n\r\n${body}`));
    const text = (await this.#waiting.promise).toString();
    const { baton, results } = JSON.parse(text) as Pipeline;
    if (results?.some(({ type }) => type !== 'ok') !== false)
      throw new Error(`A Hrana request failed:${text}`);
    this.#baton = baton;
    return Number(results.at(-1)?.response.result.rows[0]?.[0]?.value ?? 0);
  }

  close(): void {
    this.#connection.close();
  }
}

interface Pipeline {
  readonly baton: string | null;
  readonly results?: readonly {
    readonly type: string;
    readonly response: {
      readonly result: { readonly rows: readonly (readonly { readonly value: string }[])[] };
    };
  }[];
}
