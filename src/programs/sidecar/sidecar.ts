import { once } from 'node:events';
import { setTimeout as delay } from 'node:timers/promises';
import { MessageChannel } from 'node:worker_threads';

import { messageOf, QuorliteError } from '../../base/pure/errors.ts';
import type { Logger } from '../../base/pure/logger.ts';
import type { ProblemList } from '../../base/pure/problems/list.ts';
import { SYSTEM_CLOCK } from '../../base/system/system.ts';
import { type StartedWorker, startWorker } from '../../base/system/threads.ts';
import { sleep } from '../../base/system/waiting.ts';
import type { RunningNode } from '../../cluster/local/node-options.ts';
import type { HistoryPart } from '../../database/changes/history-files.ts';
import type { Exposition } from '../../server/metrics/exposition.ts';
import { checkSinks } from '../../sqlite/request/sink-settings.ts';
import type { Request } from './active/succession.ts';
import { spreadLeaders } from './cluster/leaders.ts';
import { nodeShards } from './cluster/node-shards.ts';
import { serveShards } from './cluster/remote-shards.ts';
import { Store } from './cluster/store.ts';
import { showChanges } from './cluster/stream-view.ts';
import { lockFile, openFile } from './file/install.ts';
import { localTablesOf, sidecarProblemsOf } from './health.ts';
import type { Revision } from './schema/revision.ts';
import { NO_KEY, type SidecarStatus, STARTING } from './status.ts';
import type { WorkerData, WorkerMessage, WorkerOrder } from './worker.ts';

/**
 * Replicated rows are spread over several databases, called shards. This is how often a node checks
 * that the leaders of the shards are distributed evenly across the nodes.
 */
const BALANCE_MS = 3000;

/**
 * The longest time between attempts to rebalance the shard leaders. The interval grows after each
 * failure, because a failed leadership transfer delays writes.
 */
const BALANCE_MS_MAX = 20_000;

/** How long a sidecar continues to send pending changes at shutdown. */
const DRAIN_MS = 3000;

/** A row timestamp more than this far in the future indicates a wrong clock. */
const SKEW_MS_MAX = 5000;

/** Settings of the sidecar, the process that replicates an application's SQLite file. */
export interface SidecarSettings extends Omit<WorkerData, 'port' | 'node'> {
  /** The minimum number of shards, the cluster databases over which the rows are spread. */
  readonly shards: number;
  /** The URL to which all row changes are delivered, or null for no delivery. */
  readonly sink: string | null;
}

/** Replicates an application's SQLite file through the node in this process. */
export class Sidecar {
  readonly #settings: SidecarSettings;
  readonly #logger: Logger;
  #lock: Disposable | null;
  #status = STARTING;
  /**
   * Whether the node has joined the cluster. Until then, status warnings are not logged, because
   * the node itself already logs why it is waiting.
   */
  #isMember = false;
  #notices: ReadonlySet<string> = new Set();
  #worker: StartedWorker | null = null;
  /** The last request to the worker. An earlier one is given up. */
  #asked = { id: 0, ...Promise.withResolvers<void>() };
  /** Called when the file is no longer the active one. */
  #onLeft = (): void => {};
  #revisionOf: (number: number) => Promise<Revision | undefined> = () =>
    Promise.reject(new QuorliteError('not-ready', 'The sidecar is still starting'));

  /** @throws {QuorliteError} when the file cannot be replicated; the message says what to do */
  constructor(settings: SidecarSettings, logger: Logger) {
    if (settings.sink !== null) checkSinks({ sidecar: { url: settings.sink } });
    openFile(settings.path)[Symbol.dispose]();
    this.#settings = settings;
    this.#logger = logger;
    this.#lock = lockFile(settings.path);
  }

  /** Returns the sidecar's section of `/status`. */
  sections(): Readonly<Record<string, unknown>> {
    return { sidecar: { file: this.#settings.path, ...this.#status } };
  }

  /** Returns the sidecar's lines of `/readyz`. They fail for a repair or a stopped table. */
  readiness(): readonly { readonly line: string; readonly fails: boolean }[] {
    const problems = [...sidecarProblemsOf(this.#status, this.#settings.path)];
    const lines = problems.map(({ kind, message }) => {
      const fails = kind === 'sidecar-stopped';
      return {
        line: `[+]sidecar ${fails ? 'not ok' : 'warning'}: ${message.replaceAll(/\s+/g, ' ')}`,
        fails,
      };
    });
    const { state } = this.#status;
    if (state === 'repairing')
      return [...lines, { line: '[+]sidecar not ok: it is repairing its tables', fails: true }];
    if (state === 'replicating' && lines.length > 0) return lines;
    return [
      ...lines,
      { line: `[+]sidecar ${state === 'replicating' ? 'ok' : state}`, fails: false },
    ];
  }

  /** Writes the sidecar's metrics for `/metrics`. */
  writeMetrics(out: Exposition): void {
    const status = this.#status;
    out.write('quorlite_sidecar_pending_rows', status.pending_rows);
    out.write('quorlite_sidecar_lag_seconds', status.lag_ms / 1000);
    out.write('quorlite_sidecar_delay_seconds', status.delay_ms / 1000);
    out.write('quorlite_sidecar_failing', Number(status.error !== ''));
    out.write('quorlite_sidecar_stopped', Object.keys(status.stopped).length);
    out.write('quorlite_sidecar_conflicts', status.conflicts);
    out.write(
      'quorlite_sidecar_orphans',
      Object.values(status.orphans).reduce((sum, count) => sum + count, 0),
    );
    out.write('quorlite_sidecar_unprotected', Object.keys(status.unprotected).length);
    out.write('quorlite_sidecar_rows_total', [
      [{ direction: 'sent' }, status.sent_rows],
      [{ direction: 'received' }, status.received_rows],
    ]);
  }

  /**
   * The cluster stores the application's rows in internal tables. This method rewrites changes to
   * those tables so that subscribers see the application's own tables and columns.
   */
  showChanges(part: HistoryPart): Promise<HistoryPart> {
    return showChanges(part, this.#revisionOf);
  }

  /** See `Succession.ask`. */
  ask(request: Request): Promise<void> {
    const asked = { id: this.#asked.id + 1, ...Promise.withResolvers<void>() };
    this.#asked = asked;
    if (this.#worker === null) asked.reject(new QuorliteError('stopping', 'the sidecar has ended'));
    else this.#worker.port.postMessage({ id: asked.id, request } satisfies WorkerOrder);
    return asked.promise;
  }

  /** Resolves when the file is no longer the active one. */
  left(): Promise<void> {
    return new Promise((resolve) => {
      this.#onLeft = resolve;
      if (this.#status.role !== 'active') resolve();
    });
  }

  /** Replicates until `signal` is aborted. Rejects on a fatal error. Can run again afterwards. */
  async run(node: RunningNode, signal: AbortSignal, problems: ProblemList): Promise<void> {
    const { shards: count, sink, ...options } = this.#settings;
    this.#lock ??= lockFile(options.path);
    const { port1, port2: port } = new MessageChannel();
    serveShards(port1, nodeShards(node.databases, { count, sink }));
    this.#revisionOf = revisionsOf(node);
    void node.entered.then(() => {
      this.#isMember = true;
    });
    const data: WorkerData = { ...options, node: node.id, port };
    const onMessage = (message: WorkerMessage): void => this.#onMessage(message, problems);
    this.#worker = startWorker('workers/sidecar', { data, transferList: [port], onMessage });
    const { worker, port: orders } = this.#worker;
    const failed = once(worker, 'exit');
    try {
      await Promise.race([failed, this.#balance(node, signal)]);
      orders.postMessage('drain');
      await Promise.race([failed, delay(DRAIN_MS, null, { ref: false })]);
    } finally {
      this.#worker = null;
      this.#onLeft();
      await worker.terminate();
      problems.replace(this, []);
      port1.close();
      this.#lock?.[Symbol.dispose]();
      this.#lock = null;
    }
  }

  async #balance({ databases, id }: RunningNode, signal: AbortSignal): Promise<void> {
    for (let pauseMs = BALANCE_MS; !signal.aborted;) {
      try {
        // The only writer leads the shard that it writes to.
        if (this.#status.role === 'peer') await spreadLeaders(databases, id);
        pauseMs = BALANCE_MS;
      } catch (error) {
        pauseMs = Math.min(1.5 * pauseMs, BALANCE_MS_MAX);
        this.#logger.debug?.('Cannot spread shard leadership evenly across the nodes; will retry', {
          reason: messageOf(error),
        });
      }
      await sleep(SYSTEM_CLOCK, pauseMs, signal);
    }
  }

  #onMessage(message: WorkerMessage, problems: ProblemList): void {
    if (typeof message === 'string') {
      this.#logger.warn?.(message);
      return;
    }
    if ('kind' in message) {
      problems.raise(message);
      return;
    }
    if ('id' in message) {
      if (message.id !== this.#asked.id) return;
      if (message.failure === null) this.#asked.resolve();
      else this.#asked.reject(new QuorliteError('not-ready', message.failure));
      return;
    }
    if (message.role !== 'active') this.#onLeft();
    const reports = sidecarProblemsOf(message, this.#settings.path);
    if (this.#isMember) problems.replace(this, [...reports, ...localTablesOf(message)]);
    const notices = noticesOf(message);
    for (const notice of notices)
      if (this.#isMember && !this.#notices.has(notice)) this.#logger.warn?.(notice);
    if (message.tables.join() !== this.#status.tables.join())
      this.#logger.info?.('Replicating', { tables: message.tables });
    if (this.#isMember) this.#notices = notices;
    this.#status = message;
  }
}

/** Returns the current warnings. Each is logged once, when its condition first appears. */
function noticesOf(status: SidecarStatus): ReadonlySet<string> {
  const notices = new Set<string>();
  for (const [name, why] of Object.entries(status.local))
    if (why !== NO_KEY) notices.add(`The rows of ${name} are not replicated: ${why}`);
  if (status.delay_ms < -SKEW_MS_MAX)
    notices.add('Rows arrive with timestamps in the future: check the clocks of all machines');
  return notices;
}

/** Returns a function that looks up a schema revision by number in the cluster, with a cache. */
function revisionsOf({
  databases,
}: RunningNode): (number: number) => Promise<Revision | undefined> {
  const shards = nodeShards(databases, { count: 1, sink: null });
  let known = { id: '', revisions: [] as readonly Revision[] };
  return async (number) => {
    const [id = ''] = await shards.open();
    if (id === known.id && number <= known.revisions.length) return known.revisions[number - 1];
    known = { id, revisions: await new Store(shards).revisionsAfter(0) };
    return known.revisions[number - 1];
  };
}
