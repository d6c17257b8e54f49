import { checkOptions, type NamesOf } from '../../api/known-options.ts';
import { CALL_OPTIONS, type CallOptions } from '../../api/options.ts';
import { BOUND, checkNumber, FLAG, NAME_LIST, TIMEOUT } from '../../api/rules.ts';
import {
  Administration,
  type NodeDocument,
  type NodeInfo,
  toNode,
  type Verification,
} from '../administration.ts';
import { SENDER_DEFAULTS } from '../port-to.ts';
import { type Send, Sender } from '../sender.ts';
import { encodeStatements, errorOf, parseJson, type ResultDocument, toResult } from './json.ts';
import type {
  ClientOptions,
  Json,
  ReadOptions,
  Results,
  StatementsInput,
  WriteOptions,
} from './types.ts';

/** The default time limit of this client, and of the server. */
const TIMEOUT_MS = 30_000;

const CALLER = 'QuorliteClient';
const CLIENT_OPTIONS: NamesOf<ClientOptions> = {
  endpoints: NAME_LIST,
  timeoutMs: TIMEOUT,
  connectTimeoutMs: TIMEOUT,
  discover: FLAG,
  exactIntegers: FLAG,
  socketsMax: checkNumber,
};
const REQUEST_OPTIONS: NamesOf<ReadOptions> = {
  ...CALL_OPTIONS,
  transaction: FLAG,
  freshnessMs: BOUND,
};

/**
 * The client of release 0.1. It retries reads, and writes that certainly did not happen. A write
 * whose response was lost rejects with `unknown-outcome`.
 *
 * @deprecated Use `connect`, which also retries writes safely.
 */
export class QuorliteClient implements AsyncDisposable {
  readonly #options: ClientOptions;
  readonly #sender: Sender;

  /** @throws {QuorliteError} `configuration` if an endpoint is invalid */
  constructor(options: ClientOptions) {
    this.#options = checkOptions(CALLER, options, CLIENT_OPTIONS);
    const { endpoints: nodes = [] } = this.#options as Partial<ClientOptions>;
    const defined = Object.entries(this.#options).filter(([, value]) => value !== undefined);
    this.#sender = new Sender({ ...SENDER_DEFAULTS, ...Object.fromEntries(defined), nodes });
  }

  /** Base URLs of the known nodes. */
  get endpoints(): readonly string[] {
    return this.#sender.nodes;
  }

  /** Runs statements that may write. Errors of single statements are among the results. */
  execute(statements: StatementsInput, options: WriteOptions = {}): Promise<Results> {
    return this.#run('execute', statements, options);
  }

  /** Runs statements that only read. */
  query(statements: StatementsInput, options: ReadOptions = {}): Promise<Results> {
    return this.#run('query', statements, options);
  }

  /** Runs statements that read or write. It is retried like a write. */
  request(statements: StatementsInput, options: ReadOptions = {}): Promise<Results> {
    return this.#run('request', statements, options);
  }

  /** Returns the status of the responding node. */
  async status(options: CallOptions = {}): Promise<Json> {
    return (await this.#administration(options).status()) as Json;
  }

  /** Returns all members, and whether each is reachable. */
  nodes(options: CallOptions = {}): Promise<readonly NodeInfo[]> {
    return this.#administration(options).nodes();
  }

  /** Returns the leader. Rejects with `no-leader` if there is none within the time limit. */
  async leader(options: CallOptions = {}): Promise<NodeInfo> {
    return toNode((await this.#administration(options).get('/leader')) as NodeDocument);
  }

  /** Hashes the content of all nodes at one log index. */
  verify(options: CallOptions = {}): Promise<Verification> {
    return this.#administration(options).verify({ full: true, timeoutMs: this.#limit(options) });
  }

  /** Removes a member. Does nothing if it has already been removed. */
  remove(id: string, options: CallOptions = {}): Promise<void> {
    return this.#administration(options).remove(id);
  }

  /** Transfers leadership to node `to`, or to the most suitable node if `to` is null. */
  transferLeadership(to: string | null, options: CallOptions = {}): Promise<void> {
    return new Administration(this.#send(options, true)).transferLeadership(to);
  }

  /** Closes the connections. Pending calls reject. */
  close(): void {
    this.#sender.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    this.close();
    return Promise.resolve();
  }

  async #run(route: string, statements: StatementsInput, given: ReadOptions): Promise<Results> {
    const options = checkOptions(CALLER, given, REQUEST_OPTIONS);
    const { level, freshnessMs, transaction = false } = options;
    const timeoutMs = this.#limit(options);
    const flags = [
      'blob_array&raft_index',
      level !== undefined && `level=${level}`,
      freshnessMs !== undefined && `freshness=${freshnessMs}ms`,
      transaction && 'transaction',
      timeoutMs !== TIMEOUT_MS && `timeout=${timeoutMs}ms`,
    ];
    const target = `/db/${route}?${flags.filter(Boolean).join('&')}`;
    const body = encodeStatements(statements);
    const send = this.#send(options, route !== 'query');
    const answer = await send({ method: 'POST', target, body, timeoutMs, signal: null });
    const { exactIntegers = true } = this.#options;
    const { results = [], raft_index: index = 0 } = parseJson(answer.text, exactIntegers) as {
      readonly results?: readonly ResultDocument[];
      readonly raft_index?: number;
    };
    return { results: results.map(toResult), index, servedBy: answer.servedBy };
  }

  #administration(options: CallOptions): Administration {
    return new Administration(this.#send(options, false));
  }

  #send(given: CallOptions, isOnce: boolean): Send {
    const options = checkOptions(CALLER, given, REQUEST_OPTIONS);
    const limits = { timeoutMs: this.#limit(options), signal: options.signal ?? null };
    const how = { isOnce, errorOf, ...(isOnce && { usesFullTimeout: true }) };
    return (task) => this.#sender.send({ ...task, ...limits, ...how });
  }

  #limit({ timeoutMs }: CallOptions): number {
    return timeoutMs ?? this.#options.timeoutMs ?? TIMEOUT_MS;
  }
}
