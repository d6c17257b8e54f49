/**
 * Keeps the archive up to date. The leader of the catalog is its only writer, and takes the entries
 * from the history on its disk, so no write ever waits for the archive.
 */

import { messageOf } from '../../base/pure/errors.ts';
import { pauseAfter } from '../../base/pure/polling.ts';
import { sleep } from '../../base/system/waiting.ts';
import { momentText } from '../../database/history/moment.ts';
import type { ReplicatedDatabase } from '../../database/requests/replicated-database.ts';
import { type Parts, STEP_MS } from '../catalog/parts.ts';
import type { Shared } from './follower.ts';
import { Overtaken } from './log-writer.ts';
import type { Compress, Writer } from './objects.ts';
import { Supply } from './supply.ts';
import { Tenure } from './tenure.ts';
import { type Access, Vault } from './vault.ts';

/** The least time between two log objects. Each is one request, which the bucket may charge for. */
const WRITE_MS = 1000;

/** How often the writer looks for new entries, and other nodes whether they have become it. */
const LOOK_MS = 200;

const PAUSES = { pauseMs: 200, pauseMsMax: 5000 };

/** The pause after an error that needs an operator, since each attempt lists the archive. */
const REFUSED_MS = 60_000;

/** The same failure is logged at most this often. */
const LOG_MS = 60_000;

const DAY_MS = 86_400_000;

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
  #tenure: Tenure | null = null;
  #writer: Writer | null = null;
  /** Since when this node should have been writing, but has failed to. */
  #stuckSince: number | null = null;
  #error: { readonly reason: string; readonly loggedAt: number } | null = null;
  readonly #counts = { failures: 0, gaps: 0 };

  constructor(options: ArchiverOptions) {
    this.#options = options;
  }

  get status(): ArchiveStatus {
    const nowMs = this.#parts?.clock.now() ?? 0;
    const since = Math.min(this.#stuckSince ?? nowMs, this.#tenure?.behindSince ?? nowMs);
    const [isWriter, lagMs] = [this.#parts?.node.isLeader === true, Math.round(nowMs - since)];
    const error = lagMs < 2 * WRITE_MS ? null : (this.#error?.reason ?? null);
    return { url: this.#options.store.place, isWriter, lagMs, ...this.#counts, error };
  }

  /** Runs until `signal` is aborted, and then uploads what is left. Never rejects. */
  async run(parts: Parts, catalog: ReplicatedDatabase, signal: AbortSignal): Promise<void> {
    const { node, clock, agent } = parts;
    this.#parts = parts;
    const shared = this.#share(parts);
    let isRefused = false;
    for (let [failures, writeAt, term] = [0, 0, 0]; !signal.aborted && !agent.isStopped;) {
      let pauseMs = LOOK_MS;
      isRefused = false;
      try {
        const startedAt = clock.now();
        if (node.isLeader && node.isWitness) {
          this.#stuckSince ??= startedAt;
          await catalog.transferLeadership(null, STEP_MS);
        }
        // Another node may have written the archive in between.
        if (catalog.status().term !== term) [this.#tenure, term] = [null, catalog.status().term];
        if (!node.isLeader) [this.#tenure, this.#writer, this.#stuckSince] = [null, null, null];
        else {
          const outcome = await this.#turn(shared, startedAt >= writeAt);
          if (outcome === 'written') writeAt = startedAt + WRITE_MS;
          const untilWriteMs = writeAt > clock.now() ? writeAt - clock.now() : LOOK_MS;
          [pauseMs, failures] = [outcome === 'full' ? 0 : Math.min(LOOK_MS, untilWriteMs), 0];
        }
      } catch (error) {
        // An earlier attempt, or the previous leader, may have written the object after all.
        if (error instanceof Overtaken) this.#tenure = null;
        if (!(error instanceof Overtaken) || failures > 0) this.#fail(messageOf(error));
        // An object may also seem to be missing because the previous writer has just deleted it.
        isRefused = failures > 0 && needsOperator(error);
        pauseMs = isRefused ? REFUSED_MS : pauseAfter(failures++, PAUSES);
      }
      const { isLeader } = node;
      for (
        const end = clock.now() + pauseMs;
        node.isLeader === isLeader && !(signal.aborted as boolean);
      ) {
        await sleep(clock, Math.min(LOOK_MS, end - clock.now()), signal);
        if (clock.now() >= end) break;
      }
    }
    if (!isRefused)
      await this.#finish(shared).catch((error: unknown) => this.#fail(messageOf(error)));
  }

  /** Writes without pauses until the archive has everything, or the node has stopped. */
  async #finish(shared: Shared): Promise<void> {
    const { node, agent, clock } = shared.parts;
    // The first turn may only find the databases, and the second what the archive lacks of them.
    for (let calm = 0; calm < 2 && node.isLeader && !node.isWitness && !agent.isStopped;) {
      const isIdle = (await this.#turn(shared, true)) === 'idle';
      calm = isIdle && this.#tenure?.behindSince === null ? calm + 1 : 0;
      if (isIdle && calm === 0) await sleep(clock, LOOK_MS / 10);
    }
  }

  async #turn(shared: Shared, mayWrite: boolean): ReturnType<Tenure['turn']> {
    const { clock, random, node } = shared.parts;
    this.#stuckSince ??= clock.now();
    if (this.#tenure === null) {
      const { compress, retentionMs } = this.#options;
      this.#writer = { vault: await Vault.open(this.#options, random), random, compress };
      this.#tenure = await Tenure.begin(shared, this.#writer, retentionMs);
    }
    // Reading the archive may have taken long.
    if (!node.isLeader) return 'idle';
    const outcome = await this.#tenure.turn(mayWrite);
    this.#stuckSince = null;
    return outcome;
  }

  #share(parts: Parts): Shared {
    const { compress, retentionMs } = this.#options;
    const { random, logger } = parts;
    const writer = async (): Promise<Writer> =>
      this.#writer ?? { vault: await Vault.open(this.#options, null), random, compress };
    return {
      parts,
      supply: new Supply(parts, writer),
      spanMs: Math.min(DAY_MS, retentionMs / 2),
      running: { entries: 0, base: 0 },
      onFailure: (reason) => this.#fail(reason),
      onGap: (database, end) => {
        this.#counts.gaps++;
        const text = 'The archive has a gap: no node has the next entries. It gets a new copy';
        logger.warn?.(text, { database, after: momentText(end) });
      },
    };
  }

  #fail(reason: string): void {
    if (this.#parts === null || this.#parts.agent.isStopped) return;
    const { clock, logger } = this.#parts;
    this.#counts.failures++;
    if (reason === this.#error?.reason && clock.now() < this.#error.loggedAt + LOG_MS) return;
    this.#error = { reason, loggedAt: clock.now() };
    logger.error?.('Cannot write the archive', { url: this.#options.store.place, reason });
  }
}

function needsOperator(error: unknown): boolean {
  const code = error instanceof Error && 'code' in error ? String(error.code) : '';
  return ['wrong-cluster', 'wrong-version', 'configuration', 'corrupt'].includes(code);
}
