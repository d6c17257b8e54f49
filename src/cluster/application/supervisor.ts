import { messageOf } from '../../base/pure/errors.ts';
import type { NodeId } from '../../base/pure/ids.ts';
import { pauseAfter } from '../../base/pure/polling.ts';
import { abortable } from '../../base/system/abortable.ts';
import { sleep } from '../../base/system/waiting.ts';
import { FORMAT_OF } from '../../database/state/entry.ts';
import type { ClusterParts } from '../catalog/cluster-parts.ts';
import { STEP_MS } from '../catalog/parts.ts';
import type { Catalog } from '../catalog/records.ts';
import type { AnswerGate } from '../proxy/splice.ts';
import { Term } from './term.ts';
import { claim, vacate } from './transitions.ts';
import type { Watch } from './watch.ts';

/** A running copy of the application. */
export interface Copy {
  /** Resolves with its exit code when all of it has ended, or with null if it must start again. */
  readonly exited: Promise<number | null>;
  /** Holds its answers in the proxy, if its writes can return before they are durable. */
  readonly gate?: AnswerGate;
  /** Asks it to end, and ends it by force after `graceMs`. */
  stop(graceMs: number): void;
}

/** How a node runs the application. */
export interface Supervision {
  /**
   * Rejects, with the reason, while this node should leave the next term to others. `hosts` are the
   * members that could run a copy.
   */
  readonly check?: (hosts: readonly NodeId[]) => Promise<void>;
  /** Prepares the start of a copy. A rejection gives the term up. */
  readonly begin?: (term: Term, signal: AbortSignal) => Promise<void>;
  /** Finishes the work of a copy that has ended. The node keeps the term meanwhile. */
  readonly end?: () => Promise<void>;
  /** Starts a copy. A rejection ends the supervision. */
  readonly start: (term: Term) => Promise<Copy>;
  /** Whether every node runs a copy, and not only one. */
  readonly runsEverywhere: boolean;
  /** How long the active copy goes on while its node has no majority. */
  readonly cutOffMs: number;
  /** How long a copy may take to end when its node is asked to stop. */
  readonly stopMs: number;
  /** How many crashes in a row are followed by a restart. Null leaves it to the cluster's size. */
  readonly restarts: number | null;
}

/** Why a copy has ended. */
type Ending =
  | { readonly kind: 'exited'; readonly code: number | null }
  | { readonly kind: 'stopped'; readonly code: number }
  | { readonly kind: 'deposed' };

const LOOK_MS = 250;

/** A deposed copy can commit nothing, so it needs little time to end. */
const DEPOSED_MS = 1000;

/** The pauses after crashes in a row. A copy that has run for `STABLE_MS` ends the row. */
const PAUSES = { pauseMs: 100, pauseMsMax: 30_000 };
const STABLE_MS = 30_000;

/** After crashes in a row, the other nodes have at least this long to begin the next term. */
const TURN_MS = 3000;

/** A single node gives up after this many, so that the command's exit code comes through. */
const RESTARTS_ALONE = 3;

/** A standby that lacks data lets the others go first for this long. */
const LAGGING_MS = 2000;

/** How long a node that stops tries to tell the others. They notice it anyway. */
const VACATE_MS = 1000;

/** Runs the application on this node whenever the node has the active copy. */
export class Supervisor {
  readonly #parts: ClusterParts;
  readonly #watch: Watch;
  readonly #options: Supervision;
  #running: Term | null = null;

  constructor(parts: ClusterParts, watch: Watch, options: Supervision) {
    this.#parts = parts;
    this.#watch = watch;
    this.#options = options;
  }

  /** Whether a copy runs here, and has a majority as far as this node knows. */
  get isActive(): boolean {
    return this.#running !== null && this.#parts.catalog.leader() !== null;
  }

  /**
   * Resolves with the exit code of the last copy when it has ended by itself for good, or after
   * `signal` is aborted. A standby then has the code 0.
   */
  async run(signal: AbortSignal): Promise<number> {
    const { clock, logger } = this.#parts;
    try {
      for (let crashes = 0; ;) {
        const term = await this.#nextTerm(signal);
        if (term === null) return 0;
        const startedAt = clock.now();
        const ending = await this.#runCopy(term, signal);
        if (ending.kind === 'deposed') await this.#giveUp();
        if (ending.kind === 'deposed' || ending.code === null) continue;
        if (clock.now() - startedAt >= STABLE_MS) crashes = 0;
        if (ending.kind === 'stopped' || ending.code === 0 || crashes >= this.#restarts)
          return ending.code;
        const mayMove = crashes > 0 && term.number > 0 && this.#hosts.length > 1;
        const pauseMs = Math.max(pauseAfter(crashes++, PAUSES), mayMove ? TURN_MS : 0);
        logger.warn?.('The application has crashed', { code: ending.code, pauseMs });
        // A second crash may have its cause on this machine, so another gets its turn.
        if (crashes > 1) await this.#giveUp();
        await sleep(clock, pauseMs, signal);
      }
    } finally {
      await this.#giveUp();
    }
  }

  get #restarts(): number {
    const isAlone = this.#parts.node.members.length === 1;
    return this.#options.restarts ?? (isAlone ? RESTARTS_ALONE : Infinity);
  }

  /** The members that could run a copy. */
  get #hosts(): NodeId[] {
    return this.#parts.node.members.filter(({ role }) => role !== 'witness').map(({ id }) => id);
  }

  /** Waits until this node may start a copy. Returns null if it stops first. */
  async #nextTerm(signal: AbortSignal): Promise<Term | null> {
    const { agent, clock, logger } = this.#parts;
    for (let told = ''; !signal.aborted && !agent.isStopped;) {
      try {
        const number = await abortable(() => this.#tryToBegin(signal), signal);
        if (number !== null) return await this.#prepare(new Term(this.#parts, number), signal);
      } catch (error) {
        const reason = messageOf(error);
        if (reason !== told && !signal.aborted) logger.info?.('The application waits', { reason });
        await sleep(clock, reason === told ? LOOK_MS / 2 : LOOK_MS / 10, signal);
        told = reason;
      }
    }
    return null;
  }

  /** Returns the number of the term that this node has begun, or null to try again. */
  async #tryToBegin(signal: AbortSignal): Promise<number | null> {
    const { agent, clock, node, operations, table } = this.#parts;
    if (!agent.isCurrent) await agent.catchUp(STEP_MS);
    await operations.upgrade();
    if (!(await agent.until(({ format }) => format >= FORMAT_OF.applications, STEP_MS)))
      throw new Error('a node may still run release 0.3: finish the upgrade');
    if (this.#options.runsEverywhere) return 0;
    const isFree = ({ active }: Catalog): boolean => (active.node ?? node.id) === node.id;
    if (!isFree(agent.catalog)) this.#watch.term = null;
    if (!(await agent.until(isFree, STEP_MS))) return null;
    await this.#options.check?.(this.#hosts).catch(async (error: unknown) => {
      await this.#giveUp();
      throw error;
    });
    if (this.#lacksData()) await sleep(clock, LAGGING_MS);
    signal.throwIfAborted();
    const term = agent.catalog.active.term + 1;
    this.#watch.term = term;
    const { rows } = await table.change(claim(term, node.id), STEP_MS);
    if (rows.length > 0) return term;
    await agent.catchUp(STEP_MS);
    return null;
  }

  async #prepare(term: Term, signal: AbortSignal): Promise<Term> {
    const { begin } = this.#options;
    if (begin === undefined) return term;
    const failure = await this.#during(term, (over) => begin(term, over), signal);
    if (failure === null) return term;
    await this.#giveUp();
    throw new Error(failure);
  }

  /** Runs `work` for as long as the term lasts. Returns why it has not succeeded, or null. */
  async #during(
    term: Term,
    work: (over: AbortSignal) => Promise<void>,
    signal: AbortSignal | null,
  ): Promise<string | null> {
    const ended = new AbortController();
    const over = signal === null ? ended.signal : AbortSignal.any([signal, ended.signal]);
    const outcome = abortable(() => work(over), over).then(() => null, messageOf);
    void outcome.then(() => ended.abort());
    const reason = await this.#accompany(term, over);
    ended.abort();
    return reason ?? (await outcome);
  }

  #lacksData(): boolean {
    const { agent, node } = this.#parts;
    return node.awake
      .entries()
      .some(
        ([id, held]) => agent.catalog.fenced.has(id) && held.inside?.readiness().store === false,
      );
  }

  async #runCopy(term: Term, signal: AbortSignal): Promise<Ending> {
    const { logger } = this.#parts;
    const copy = await this.#options.start(term);
    logger.info?.('Started the application', { term: term.number });
    this.#running = term;
    const ended = new AbortController();
    const exited = copy.exited.finally(() => ended.abort());
    const reason = await this.#accompany(term, AbortSignal.any([signal, ended.signal]));
    this.#running = null;
    if (reason !== null) {
      logger.warn?.('Stopping the application', { reason });
      copy.stop(DEPOSED_MS);
      await exited;
      return { kind: 'deposed' };
    }
    const isStopped = signal.aborted;
    if (isStopped) copy.stop(this.#options.stopMs);
    const code = await exited;
    const { end } = this.#options;
    const failure = end === undefined ? null : await this.#during(term, end, null);
    if (failure !== null) logger.warn?.('Cannot send the last writes', { reason: failure });
    return isStopped ? { kind: 'stopped', code: code ?? 0 } : { kind: 'exited', code };
  }

  /** Resolves with the reason why the copy must stop, or with null when `signal` is aborted. */
  async #accompany(term: Term, signal: AbortSignal): Promise<string | null> {
    const { agent, catalog, clock } = this.#parts;
    const { cutOffMs, runsEverywhere } = this.#options;
    const isOver = (now: Catalog): boolean => term.isOver(now);
    for (let contactAt = clock.now(); !signal.aborted;) {
      if (agent.isStopped) return 'its node has stopped';
      if (isOver(agent.catalog)) return 'another node takes over';
      if (runsEverywhere || catalog.leader() !== null) contactAt = clock.now();
      if (clock.now() - contactAt >= cutOffMs) return 'its node has lost the majority';
      term.lead();
      await abortable(() => agent.until(isOver, LOOK_MS), signal).catch(() => {});
    }
    return null;
  }

  /** Lets other nodes take over. */
  async #giveUp(): Promise<void> {
    const { term } = this.#watch;
    if (term === null) return;
    this.#watch.term = null;
    // If this fails, the catalog's leader vacates the term when it next asks this node.
    await this.#parts.table.change(vacate(term), VACATE_MS).catch(() => {});
  }
}
