/**
 * Keeps the archive up to date. The leader of the catalog is its only writer, and takes the entries
 * from the history on its disk, so no write ever waits for the archive.
 */

import { AssertionError } from '../../base/pure/assert.ts';
import { messageOf } from '../../base/pure/errors.ts';
import { pauseAfter } from '../../base/pure/polling.ts';
import { sleep } from '../../base/system/waiting.ts';
import type { ReplicatedDatabase } from '../../database/requests/replicated-database.ts';
import { type Parts, STEP_MS } from '../catalog/parts.ts';
import type { Shared } from './backlogs.ts';
import { Overtaken } from './log-writer.ts';
import type { Compress, Output } from './objects.ts';
import { type Access, SealedStore } from './sealed-store.ts';
import { Sources } from './sources.ts';
import { ArchiveWriter, type Outcome } from './writer.ts';

/** The line that is logged for a failed assertion. The archive never stops a node. */
export const BROKEN_WRITER = 'The writer of the archive has found a fault in itself, and restarts';

/** The least time between two log objects. Each is one request, which the bucket may charge for. */
const WRITE_MS = 1000;

/** How often the writer looks for new entries, and other nodes whether they have become it. */
const LOOK_MS = 200;

const PAUSES = { pauseMs: 200, pauseMsMax: 5000 };

/** The pause after an error that needs an operator, since each attempt lists the archive. */
const REFUSED_MS = 60_000;

/** The same failure is logged at most this often. */
const LOG_MS = 60_000;

/** The settings of an archive. */
export interface ArchiverOptions extends Access {
  readonly retentionMs: number;
  readonly compress: Compress;
}

/** What `/status` and the metrics say about the archive. */
export interface ArchiveStatus {
  readonly url: string;
  /** Whether this node is the one that writes. */
  readonly isWriter: boolean;
  /** For how long the archive has lacked a write or a database. */
  readonly lagMs: number;
  readonly failures: number;
  /** How often entries could not be found on any node. */
  readonly gaps: number;
  /** The last failure, while the archive is behind. */
  readonly error: string | null;
}

/** Writes the archive while this node leads the catalog, and supplies the writer otherwise. */
export class Archiver {
  readonly #options: ArchiverOptions;
  #parts: Parts | null = null;
  #writer: ArchiveWriter | null = null;
  /** The term of the catalog in which `#writer` has read the archive. */
  #term = 0;
  /** When the next log object may be written. */
  #writeAt = 0;
  /** Since when this node should have been writing, but has failed to; or Infinity. */
  #stuckSince = Infinity;
  #error: { readonly reason: string; readonly loggedAt: number } | null = null;
  readonly #counts = { failures: 0, gaps: 0 };

  constructor(options: ArchiverOptions) {
    this.#options = options;
  }

  get status(): ArchiveStatus {
    const nowMs = this.#parts?.clock.now() ?? 0;
    const since = Math.min(nowMs, this.#stuckSince, this.#writer?.behindSince ?? nowMs);
    const isWriter = this.#parts?.node.isLeader === true;
    const lagMs = Math.round(nowMs - since);
    const error = lagMs < 2 * WRITE_MS ? null : (this.#error?.reason ?? null);
    return { url: this.#options.store.place, isWriter, lagMs, ...this.#counts, error };
  }

  /** Runs until `signal` is aborted, and then uploads what is left. Never rejects. */
  async run(parts: Parts, catalog: ReplicatedDatabase, signal: AbortSignal): Promise<void> {
    const { node, agent } = parts;
    this.#parts = parts;
    node.opened.host.groups.onWoken = (group) => this.#writer?.onWoken(group);
    const shared = this.#share(parts);
    let isRefused = false;
    for (let failures = 0; !signal.aborted && !agent.isStopped;) {
      let pauseMs: number;
      try {
        pauseMs = await this.#look(shared, catalog);
        failures = 0;
        isRefused = false;
      } catch (error) {
        // An earlier attempt, or the previous leader, may have written the object after all.
        if (error instanceof Overtaken) this.#writer = null;
        if (!(error instanceof Overtaken) || failures > 0) this.#fail(error);
        // An object may also seem to be missing because the previous writer has just deleted it.
        isRefused = failures > 0 && needsOperator(error);
        pauseMs = isRefused ? REFUSED_MS : pauseAfter(failures++, PAUSES);
      }
      await pause(parts, pauseMs, signal);
    }
    if (!isRefused) await this.#finish(shared).catch((error: unknown) => this.#fail(error));
  }

  /** Takes a turn if this node leads. Returns the pause before the next look. */
  async #look(shared: Shared, catalog: ReplicatedDatabase): Promise<number> {
    const { node, clock } = shared.parts;
    const startedAt = clock.now();
    if (node.isLeader && node.isWitness) {
      this.#stuckSince = Math.min(this.#stuckSince, startedAt);
      await catalog.transferLeadership(null, STEP_MS);
    }
    const { term } = catalog.status();
    // Another node may have written the archive in between.
    if (term !== this.#term || !node.isLeader) this.#writer = null;
    this.#term = term;
    if (!node.isLeader) {
      this.#stuckSince = Infinity;
      return LOOK_MS;
    }
    const outcome = await this.#turn(shared, startedAt >= this.#writeAt);
    if (outcome === 'full') return 0;
    if (outcome === 'written') this.#writeAt = startedAt + WRITE_MS;
    const untilWriteMs = this.#writeAt - clock.now();
    return untilWriteMs > 0 ? Math.min(LOOK_MS, untilWriteMs) : LOOK_MS;
  }

  /** Writes without pauses until the archive has everything, or the node has stopped. */
  async #finish(shared: Shared): Promise<void> {
    const { node, agent, clock } = shared.parts;
    // The first turn may only find the databases, and the second what the archive lacks of them.
    for (let calm = 0; calm < 2 && node.isLeader && !node.isWitness && !agent.isStopped;) {
      const isIdle = (await this.#turn(shared, true)) === 'idle';
      calm = isIdle && this.#writer?.behindSince === Infinity ? calm + 1 : 0;
      if (isIdle && calm === 0) await sleep(clock, LOOK_MS / 10);
    }
  }

  async #turn(shared: Shared, mayWrite: boolean): Promise<Outcome> {
    const { clock, random, node } = shared.parts;
    this.#stuckSince = Math.min(this.#stuckSince, clock.now());
    if (this.#writer === null) {
      const { compress, retentionMs } = this.#options;
      const output = { store: await SealedStore.open(this.#options, random), random, compress };
      this.#writer = await ArchiveWriter.begin(shared, output, retentionMs);
    }
    // Reading the archive may have taken long.
    if (!node.isLeader) return 'idle';
    const outcome = await this.#writer.turn(mayWrite);
    this.#stuckSince = Infinity;
    return outcome;
  }

  #share(parts: Parts): Shared {
    const { compress } = this.#options;
    const { random } = parts;
    const output = async (): Promise<Output> =>
      this.#writer?.output ?? {
        store: await SealedStore.open(this.#options, null),
        random,
        compress,
      };
    return {
      parts,
      sources: new Sources(parts, output),
      running: { asking: 0, copying: 0 },
      onFailure: (error) => this.#fail(error),
      onGap: () => this.#counts.gaps++,
    };
  }

  #fail(error: unknown): void {
    if (this.#parts === null || this.#parts.agent.isStopped) return;
    const { clock, logger } = this.#parts;
    const reason = messageOf(error);
    const isBroken = error instanceof AssertionError;
    if (isBroken) this.#writer = null;
    this.#counts.failures++;
    if (reason === this.#error?.reason && clock.now() < this.#error.loggedAt + LOG_MS) return;
    this.#error = { reason, loggedAt: clock.now() };
    const text = isBroken ? BROKEN_WRITER : 'Cannot write the archive';
    logger.error?.(text, { url: this.#options.store.place, reason });
  }
}

/** Waits for `ms`, or until the node gains or loses the lead. */
async function pause({ node, clock }: Parts, ms: number, signal: AbortSignal): Promise<void> {
  const { isLeader } = node;
  const end = clock.now() + ms;
  do await sleep(clock, Math.min(LOOK_MS, end - clock.now()), signal);
  while (clock.now() < end && node.isLeader === isLeader && !signal.aborted);
}

function needsOperator(error: unknown): boolean {
  const code = error instanceof Error && 'code' in error ? String(error.code) : '';
  return ['wrong-cluster', 'wrong-version', 'configuration', 'corrupt'].includes(code);
}
