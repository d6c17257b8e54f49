import { messageOf } from '../../base/pure/errors.ts';
import type { Scope } from '../../base/system/scope.ts';
import type { Shared } from './backlogs.ts';
import type { IsOld } from './inventory.ts';
import type { LogWriter } from './log-writer.ts';
import type { Ownership } from './ownership.ts';
import { EarlyChecks } from './scrub/early-checks.ts';
import { ArchiveScrubber } from './scrub/scrubber.ts';
import { ObjectSizes } from './scrub/sizes.ts';
import { isRefusedLog, unlisted } from './store-errors.ts';
import type { TakenArchive } from './take-over.ts';
import { clean, type Findings, inspect } from './upkeep.ts';
import { ReaderVerdict } from './verdict.ts';

/** A large archive is checked less often, so that listings stay below half a request a second. */
const PAUSE_MS_PER_OBJECT = 2;

/** The archive counts as unchecked this long after the second check in a row should have begun. */
const GRACE_MS = 10_000;

/** The pause after a check that has failed. */
const AGAIN_MS = 5000;

/** One failed check makes the archive unhealthy, and so many in a row are a problem. */
const FAILURES_MIN = 3;

/** An archive of any size is read whole in this time. */
const PASS_MS_MAX = 30 * 86_400_000;

/** How often the archive is listed, and how fast it is read. */
export interface CheckRate {
  /** The least pause between two checks. */
  readonly checkMs: number;
  /** How much is read in that time, at least. */
  readonly shareBytes: number;
}

interface Listed {
  readonly kind: 'listed';
  readonly findings: Findings;
  /** Why a restore could not read all that the store has, or null. */
  readonly problem: string | null;
  readonly weightBytes: number;
  readonly begunAt: number;
  /** `EncryptedStore.alterations` at that time. */
  readonly alterations: number;
}

type State =
  /** An altered object ends the wait at `earliest`. */
  | { readonly kind: 'waiting'; readonly until: number; readonly earliest: number }
  | { readonly kind: 'listing' }
  | Listed;

/** Checks and cleans the archive in the background, at the start of a writer and then regularly. */
export class Checks {
  /** When the last check on which the writer has acted is too old, on the monotonic clock. */
  overdueAt: number;
  /** Why a restore could not read the archive, as of the last check. Null if it could. */
  problem: string | null = null;
  readonly scope: Scope;
  readonly scrubber: ArchiveScrubber;
  readonly #shared: Shared;
  readonly #log: LogWriter;
  readonly #ownership: Ownership;
  readonly #verdict: ReaderVerdict;
  readonly #rate: CheckRate;
  readonly #sizes = new ObjectSizes();
  readonly #early = new EarlyChecks();
  readonly #running = new Set<'cleaning' | 'reading'>();
  #state: State = { kind: 'waiting', until: 0, earliest: 0 };
  /** On how many altered objects the writer has acted. */
  #mended = 0;
  /** How many checks in a row have failed. */
  #failures = 0;

  constructor(shared: Shared, { log, store }: TakenArchive, rate: CheckRate) {
    this.#shared = shared;
    this.#log = log;
    this.#ownership = store.ownership;
    this.#verdict = new ReaderVerdict(log);
    this.#rate = rate;
    this.scope = shared.parts.scope.child();
    this.scrubber = new ArchiveScrubber(log, this.scope);
    this.overdueAt = shared.parts.clock.now() + 2 * rate.checkMs + GRACE_MS;
    this.#ownership.onUnreadable = (name) => this.scrubber.suspect([name]);
    log.output.store.onUpload = (name, bytes) => this.#sizes.onUpload(name, bytes);
  }

  /** Whether the writer has acted on a check, and on all damage that was found since. */
  get isSettled(): boolean {
    const isReadable = this.#failures === 0 && this.problem === null;
    const isOwn = this.#ownership.refusal === null;
    return isOwn && isReadable && this.scrubber.isSettled && this.#isMended;
  }

  /** Begins a check that is due, or passes its findings to `mend`, which permits the cleaning. */
  async turn(mend: (findings: Findings) => Promise<IsOld | null>): Promise<void> {
    const state = this.#state;
    const now = this.scope.clock.now();
    if (state.kind === 'waiting' && now >= (this.#isMended ? state.until : state.earliest))
      this.#begin();
    if (state.kind !== 'listed') return;
    const { findings, begunAt, weightBytes } = state;
    const { inventory } = findings;
    const { checkMs, shareBytes } = this.#rate;
    const isOld = await mend(findings);
    this.problem = state.problem;
    this.#failures = 0;
    const pauseMs = Math.max(checkMs, PAUSE_MS_PER_OBJECT * inventory.count);
    const until = begunAt + pauseMs;
    const hasNewDamage = state.alterations > this.#mended;
    const { earlyMs, shareMs } = this.#early.afterCheck(begunAt, pauseMs, hasNewDamage);
    this.#state = { kind: 'waiting', until, earliest: Math.min(until, now + earlyMs) };
    this.overdueAt = begunAt + 2 * pauseMs + GRACE_MS;
    this.#mended = state.alterations;
    const passMs = Math.min(PASS_MS_MAX, (checkMs * weightBytes) / shareBytes);
    this.#detach('reading', () => this.scrubber.readShare(inventory, shareMs / passMs));
    if (isOld !== null) this.#detach('cleaning', () => clean(this.#log, inventory, isOld));
  }

  get #isMended(): boolean {
    return this.#mended === this.#log.output.store.alterations;
  }

  #begin(): void {
    this.#state = { kind: 'listing' };
    this.#list().then(
      (listed) => (this.#state = listed),
      (error: unknown) => {
        const until = this.scope.clock.now() + Math.min(AGAIN_MS, this.#rate.checkMs);
        this.#state = { kind: 'waiting', until, earliest: until };
        this.#failures++;
        if (this.#failures >= FAILURES_MIN) this.problem = `its check fails: ${messageOf(error)}`;
        this.#shared.onFailure(error);
      },
    );
  }

  async #list(): Promise<Listed> {
    const begunAt = this.scope.clock.now();
    const obstacle = await this.#verdict.obstacle().catch((error: unknown) => this.#suspect(error));
    const { alterations } = this.#log.output.store;
    const sizes = this.#sizes.compare();
    const findings = await inspect(this.#log, sizes.add);
    this.#ownership.onAnswer();
    // The listing may be that of another archive.
    await this.#ownership.prove();
    const { weightBytes, changed } = sizes.end();
    this.scrubber.suspect(changed);
    const [hidden] = findings.inventory.unlisted;
    // The writer repairs a missing object at once, and reports it as a loss.
    const unexplained = findings.missingHead === null ? obstacle : null;
    const problem = hidden === undefined ? unexplained : unlisted(hidden).message;
    return { kind: 'listed', findings, problem, weightBytes, begunAt, alterations };
  }

  /**
   * Returns a refusal that has lasted as the obstacle of a reader. The check then goes on, so that
   * the scrubber can find the object unreadable, and the writer can replace it.
   */
  #suspect(error: unknown): string {
    if (this.problem === null || !isRefusedLog(error)) throw error;
    this.scrubber.suspect([error.object]);
    return `the object ${error.object} cannot be read: ${error.message}`;
  }

  /** Starts some work, unless that of an earlier check still runs. */
  #detach(kind: 'cleaning' | 'reading', work: () => Promise<void>): void {
    if (this.#running.has(kind)) return;
    this.#running.add(kind);
    void work()
      .catch((error: unknown) => {
        if (!this.scope.isStopped) this.#shared.onFailure(error);
      })
      .finally(() => this.#running.delete(kind));
  }
}
