import { addAbortSignal, Readable } from 'node:stream';

import { ByteReader } from '../../base/pure/bytes.ts';
import type { Clock } from '../../base/pure/clock.ts';
import { messageOf, QuorliteError } from '../../base/pure/errors.ts';
import type { PlacementControl } from '../../base/pure/placement.ts';
import { parsePosition, positionId } from '../../base/pure/stream-position.ts';
import { SYSTEM_CLOCK } from '../../base/system/system.ts';
import type { ChangesPart } from '../../database/changes/cursor.ts';
import { readRecords } from '../../database/changes/record.ts';
import { sessionOfType, typeOfSession } from '../../sqlite/request/load-session.ts';
import type { ScriptFailure } from '../../sqlite/request/script-part.ts';
import type { SessionState } from '../../sqlite/request/session-state.ts';
import type { BackupAnswer, BackupQuestion } from '../api/backup.ts';
import { type Cluster, type ClusterMember, memberOf } from '../api/cluster.ts';
import type { NodeOperations } from '../api/databases.ts';
import type { IdempotencyKeys, KeysByDatabase } from '../api/idempotency-keys.ts';
import { DEFAULTS, sqlRequestOf } from '../api/options.ts';
import type { ChangesQuestion, Outcome, Port, SqlRequest, SqlResponse } from '../api/port.ts';
import type { Users } from '../api/users.ts';
import { Administration } from './administration.ts';
import { COPY_LIMITS, databasesOf, upload, type UploadOptions } from './databases.ts';
import type { ExchangeOutcome } from './exchange.ts';
import { CursorReader, readPipeline } from './hrana-answer.ts';
import { closeOf, cursorOf, pipelineOf } from './hrana-request.ts';
import { placementOf } from './placement.ts';
import type { Send, Sender, Task } from './sender.ts';
import { usersOf } from './users.ts';

/**
 * Matches a single read-only statement. Any other SQL might write, and needs an idempotency key so
 * that a retry does not run it twice.
 */
const ONLY_READS = /^\s*(?:select|values|explain)\b[^;]*(?:;\s*)?$/i;

/**
 * Time limit for a backup with the `vacuum` option. It is long because the node writes the whole
 * file before it responds.
 */
const VACUUM_MS = 3_600_000;

/** How long a node may take to wake all databases of a volume. */
const SNAPSHOT_MS = 60_000;

/** Time limit for rolling back an abandoned transaction. */
const ABANDON_MS = 5_000;

/** In a long poll for row changes, the client's timeout is the server's wait time plus this. */
const CHANGES_MS = 10_000;

/** Options for an `HttpPort`. */
export interface HttpPortOptions {
  /** The database name, or null for the default database. */
  readonly name: string | null;
  /** Called when the port is closed. */
  readonly close: () => void;
}

/** Access to a remote database over HTTP. */
export class HttpPort implements Port, AsyncDisposable {
  readonly clock: Clock = SYSTEM_CLOCK;
  index = 0;
  readonly cluster: Cluster;
  readonly databases: NodeOperations;
  readonly users: Users;
  readonly administration: Administration;
  readonly #sender: Sender;
  readonly #close: () => void;
  /** Sends a request to the database. */
  readonly #send: Send;
  readonly #keys: KeysByDatabase;
  readonly #names: IdempotencyKeys;

  constructor(sender: Sender, { name, close }: HttpPortOptions, keys: KeysByDatabase) {
    this.#keys = keys;
    this.#names = keys.of(name, () => this.#newestIndex());
    this.#sender = sender;
    this.#close = close;
    this.#send =
      name === null ? (task) => sender.send({ ...task, database: 'main' }) : sendTo(name, sender);
    this.databases = databasesOf((task) => sender.send(task));
    this.users = usersOf((task) => sender.send(task));
    this.administration = new Administration(this.#send);
    this.cluster = clusterOf(
      this.administration,
      placementOf((task) => sender.send(task)),
    );
  }

  database(name: string): HttpPort {
    return new HttpPort(this.#sender, { name, close: () => {} }, this.#keys);
  }

  /** Base URLs of the known nodes. */
  get nodes(): readonly string[] {
    return this.#sender.nodes;
  }

  /** Discovers all nodes of the cluster and updates `nodes`. */
  discover(): Promise<void> {
    return this.#sender.discover();
  }

  /**
   * Sends one GET request for the path `target`, without retries. `node` is the base URL of the
   * node to ask, or null for the node that this client is currently using.
   */
  ask(node: string | null, target: string, timeoutMs: number): Promise<ExchangeOutcome> {
    return this.#sender.ask(node, target, timeoutMs);
  }

  /**
   * Replaces the database with a SQLite file, or runs a SQL script in one transaction.
   *
   * @throws {QuorliteError} if loading fails. The code is `sql` if a statement in the script fails.
   */
  async load(pieces: AsyncIterable<Uint8Array>, options: UploadOptions = {}): Promise<void> {
    const { failure } = await this.tryLoad(pieces, options);
    if (failure === null) return;
    const place = failure.line === undefined ? '' : `line ${failure.line}: `;
    throw new QuorliteError('sql', `Cannot load the script: ${place}${failure.error}`);
  }

  /** Like `load`, but returns the failure of a script, and the state of a session that ran it. */
  async tryLoad(
    pieces: AsyncIterable<Uint8Array>,
    options: UploadOptions,
    state?: SessionState,
  ): Promise<{ failure: ScriptFailure | null; state: SessionState | undefined }> {
    const type = state && typeOfSession(state);
    const loaded = await upload(this.#send, '/db/load', pieces, { ...options, type });
    const [result] = loaded.results ?? [];
    const failure = result?.error === undefined ? null : { ...result, error: result.error };
    return { failure, state: sessionOfType(loaded.session ?? '') };
  }

  /** Replaces the database with a SQLite file or a dump. */
  async boot(pieces: AsyncIterable<Uint8Array>, options: UploadOptions = {}): Promise<void> {
    await upload(this.#send, '/boot', pieces, options);
  }

  execute(question: SqlRequest): Promise<SqlResponse> {
    return this.#names.send(({ client, number, received, since }) => {
      return this.#ask(question, { key: `quorlite:${client}:${number}:${received}:${since}` });
    });
  }

  query(question: SqlRequest): Promise<SqlResponse> {
    const { statements, transaction, mayStayOpen } = question;
    const isTransaction = mayStayOpen || transaction !== null;
    if (isTransaction || statements.every(({ sql }) => ONLY_READS.test(sql)))
      return this.#ask(question);
    return this.execute(question);
  }

  async *stream(question: SqlRequest): AsyncGenerator<Outcome, void, undefined> {
    const level = question.level === 'none' ? 'none' : 'linearizable';
    const task = taskOf({ ...question, level }, '/v3/cursor', cursorOf(question));
    const { confirmMs = question.timeoutMs } = question;
    const { stream } = await this.#send({
      ...task,
      target: `${task.target}&linearizable_timeout=${confirmMs}ms`,
      retryForMs: confirmMs,
      usesFullTimeout: true,
      streams: true,
    });
    const reader = new CursorReader(question.bigints);
    const destroy = (): void => {
      stream?.destroy();
    };
    question.signal?.addEventListener('abort', destroy, { once: true });
    try {
      stream?.setEncoding('utf8');
      for await (const text of stream ?? []) {
        const outcome = reader.read(text as string);
        if (outcome !== null) yield outcome;
      }
    } catch (cause) {
      question.signal?.throwIfAborted();
      throw QuorliteError.from(cause, 'no-leader');
    } finally {
      question.signal?.removeEventListener('abort', destroy);
      destroy();
    }
  }

  async backup(question: BackupQuestion): Promise<BackupAnswer> {
    const { timeoutMs, signal, vacuum } = question;
    const task = { method: 'GET', target: backupTarget(question), body: null, signal } as const;
    const { stream, index } = await this.#send({
      ...task,
      timeoutMs: vacuum ? Math.max(timeoutMs, VACUUM_MS) : timeoutMs,
      usesFullTimeout: true,
      streams: true,
    });
    if (stream !== null && signal !== null) addAbortSignal(signal, stream);
    return { index, pieces: Readable.from(backupChunks(stream ?? [])) };
  }

  /** Returns the bytes of `GET /volumes/NAME/PART`. The node may first rebuild a moment. */
  async volumePart(
    volume: string,
    part: string,
    query: Record<string, string>,
    signal: AbortSignal,
  ): Promise<AsyncIterable<Uint8Array>> {
    const search = new URLSearchParams(query).toString();
    const target = `/volumes/${encodeURIComponent(volume)}/${part}?${search}`;
    const task = { method: 'GET', target, body: null, signal, streams: true } as const;
    const { stream } = await this.#send({ ...task, ...COPY_LIMITS });
    return backupChunks(stream === null ? [] : addAbortSignal(signal, stream), 'download');
  }

  /** Returns the bytes of a volume at one moment, which `quorlite volume export` unpacks. */
  async volumeSnapshot(
    volume: string,
    { at, path }: { readonly at: string | null; readonly path: string | null },
    signal: AbortSignal,
  ): Promise<AsyncIterable<Uint8Array>> {
    const query = new URLSearchParams({ path: path ?? '', ...(at !== null && { at }) });
    const task = {
      method: 'GET',
      target: `/volumes/${encodeURIComponent(volume)}?${query.toString()}`,
      body: null,
      signal,
    } as const;
    const { stream } = await this.#send({
      ...task,
      ...(at === null ? { timeoutMs: SNAPSHOT_MS, usesFullTimeout: true } : COPY_LIMITS),
      streams: true,
    });
    return backupChunks(stream === null ? [] : addAbortSignal(signal, stream));
  }

  /** Sends `POST /volumes/restore`, and returns its JSON. The token makes a retry harmless. */
  async restoreVolumes(request: { readonly token: string }, signal: AbortSignal): Promise<unknown> {
    const task = {
      method: 'POST',
      target: '/volumes/restore',
      body: JSON.stringify(request),
      key: request.token,
      signal,
    } as const;
    return JSON.parse((await this.#send({ ...task, ...COPY_LIMITS })).text);
  }

  /** Sends `POST /volumes/ACTION`, and returns its JSON. It takes effect at most once. */
  async manageVolume(
    action: string,
    body: string | AsyncIterable<Uint8Array>,
    signal: AbortSignal,
  ): Promise<unknown> {
    const target = `/volumes/${action}`;
    if (typeof body !== 'string')
      return await upload(this.#send, target, body, { signal, onWarning: () => {} });
    const task = { method: 'POST', target, body, signal, isOnce: true } as const;
    return JSON.parse((await this.#send({ ...task, ...COPY_LIMITS })).text);
  }

  /** Makes one step of a volume's compaction. With its `key`, the request may be repeated. */
  async compactVolume(volume: string, how: { key: string; signal: AbortSignal }): Promise<unknown> {
    const body = JSON.stringify({ volume });
    const task = { method: 'POST', target: '/volumes/compact', body, ...how } as const;
    return JSON.parse((await this.#send({ ...task, ...COPY_LIMITS })).text);
  }

  async changes(question: ChangesQuestion): Promise<ChangesPart> {
    const { after, generation = 0, timeoutMs, signal } = question;
    const since = after === null ? '' : `&since=${positionId(generation, after)}`;
    const target = `/db/changes?format=records&timeout=${timeoutMs}ms${since}`;
    const task = { method: 'GET', target, body: null, signal, lasts: true } as const;
    const answer = await this.#send({ ...task, timeoutMs: timeoutMs + CHANGES_MS });
    const { bytes, index: through, position } = answer;
    const reader = new ByteReader(bytes);
    const records = readRecords(reader);
    if (!reader.failed)
      return { records, through, generation: parsePosition(position)?.generation ?? 0 };
    throw new QuorliteError(
      'wrong-version',
      'Malformed change records: the node may run another version of quorlite',
    );
  }

  abandon(transaction: string): void {
    const task = { method: 'POST', target: '/v3/pipeline', timeoutMs: ABANDON_MS } as const;
    // If this request fails, the transaction eventually times out on the server.
    this.#send({ ...task, body: closeOf(transaction), signal: null }).catch(() => {});
  }

  close(): Promise<void> {
    this.#close();
    return Promise.resolve();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #ask(question: SqlRequest, more: Pick<Task, 'key'> = {}): Promise<SqlResponse> {
    const { transaction, mayStayOpen, bigints } = question;
    const beginsRead = more.key === undefined && mayStayOpen && transaction === null;
    const task = taskOf(question, '/v3/pipeline', pipelineOf(question, beginsRead));
    // If the request may leave a transaction open, wait for a slow node instead of trying another
    // node. An open transaction exists on only one node.
    const { text, index } = await this.#send({ ...task, ...more, usesFullTimeout: mayStayOpen });
    if (index > this.index) this.index = index;
    const { outcomes, baton, session } = readPipeline(text, bigints);
    return {
      outcomes: beginsRead ? outcomes.slice(1) : outcomes,
      index,
      transaction: baton,
      session,
    };
  }

  /** Returns the index of a recently committed log entry, using a linearizable read. */
  async #newestIndex(): Promise<number> {
    const statements = [{ sql: 'SELECT 1', positional: [], named: [] }];
    const read = sqlRequestOf(statements, { level: 'linearizable' }, DEFAULTS);
    return (await this.#ask(read)).index;
  }
}

/** Returns a `Send` that adds the database name to every request. */
function sendTo(name: string, sender: Sender): Send {
  const database = `db=${encodeURIComponent(name)}`;
  return (task) => {
    const { target } = task;
    return sender.send({
      ...task,
      database: name,
      target: `${target}${target.includes('?') ? '&' : '?'}${database}`,
    });
  };
}

function taskOf(question: SqlRequest, path: string, body: string): Task {
  const { level, timeoutMs, atLeastIndex, maxStalenessMs, signal } = question;
  let target = `${path}?timeout=${timeoutMs}ms`;
  if (atLeastIndex > 0) target += `&min_index=${atLeastIndex}`;
  if (maxStalenessMs > 0) target += `&freshness=${maxStalenessMs}ms`;
  if (question.maxLag !== undefined) target += `&max_lag=${question.maxLag}`;
  if (question.acknowledge === 'head') target += '&acknowledge=head';
  const headers = { 'X-Quorlite-Level': level };
  return { method: 'POST', target, body, headers, timeoutMs, signal };
}

function backupTarget(question: BackupQuestion): string {
  const { format, vacuum, compress, tables, level, timeoutMs } = question;
  const flags = { vacuum, compress, noleader: level === 'none' };
  const names = Object.entries(flags).flatMap(([name, isOn]) => (isOn ? [`&${name}`] : []));
  const chosen = tables.length === 0 ? '' : `&tables=${encodeURIComponent(tables.join(','))}`;
  return `/db/backup?fmt=${format}&timeout=${timeoutMs}ms${names.join('')}${chosen}`;
}

/** Yields the chunks of a backup. @throws {QuorliteError} if the transfer is interrupted */
async function* backupChunks(
  pieces: AsyncIterable<Uint8Array> | [],
  what = 'backup',
): AsyncGenerator<Uint8Array> {
  try {
    yield* pieces;
  } catch (cause) {
    const text = `The node aborted the ${what}: ${messageOf(cause)}. See the node's log`;
    throw new QuorliteError('no-leader', text, { cause });
  }
}

function clusterOf(administration: Administration, placement: PlacementControl): Cluster {
  const members = async (): Promise<readonly ClusterMember[]> =>
    (await administration.nodes()).map(memberOf);
  const leader = async (): Promise<ClusterMember | null> =>
    (await members()).find((member) => member.leader) ?? null;
  const transferLeadership = async (to?: string): Promise<void> => {
    try {
      await administration.transferLeadership(to ?? null);
    } catch (error) {
      // Like rqlite, `POST /leader` refuses the node that leads already.
      const isRefused = error instanceof QuorliteError && error.code === 'invalid-request';
      if (!isRefused || to === undefined || (await leader())?.id !== to) throw error;
    }
  };
  return {
    members,
    leader,
    remove: (id, options) => administration.remove(id, options),
    transferLeadership,
    redundancy: (options) => administration.redundancy(options),
    placement: () => placement.report(),
    drain: (id, options) => placement.drain(id, options),
    rebalance: (options) => placement.rebalance(options),
  };
}
