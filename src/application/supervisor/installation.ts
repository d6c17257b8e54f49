import { isOlder, versionRefusal } from '../../base/pure/app-versions.ts';
import type {
  InstanceReport,
  SharedOptions,
  StartObstacle,
} from '../../base/pure/application-report.ts';
import { messageOf } from '../../base/pure/errors.ts';
import { problemsOf } from '../../base/pure/problems/list.ts';
import { extendedMs } from '../../base/pure/silence.ts';
import { sleep, within } from '../../base/system/waiting.ts';
import type { Parts } from '../../cluster/control/parts.ts';
import { type ComparingParts, OptionComparison } from './option-comparison.ts';
import { FULL_DISK, type Successors } from './successors.ts';

/** How a node looks at the application that is installed on its machine. */
export interface Inspection {
  /** Resolves with its version, if it has one. Rejects with the reason if it could not start. */
  readonly inspect?: () => Promise<string | null>;
  /** Returns why `check` or `begin` will fail until an operator acts, if that is known. */
  readonly trouble?: () => string | null;
  /** Tries what is too costly for each inspection, such as a mount. Rejects with the reason. */
  readonly rehearse?: () => Promise<void>;
  /** Returns what the latest inspection has found suspicious, as sentences. */
  readonly warnings?: () => readonly string[];
  readonly shared?: SharedOptions;
}

/** The result of one inspection. */
export interface Installed {
  readonly version: string | null;
  readonly problem: string | null;
}

type InstallationParts = Parts & ComparingParts & { readonly successors: Successors };

/** The pause between inspections, and how long a report waits for one. */
const INSPECT_MS = 2000;

/** After this long, an inspection is reported as an obstacle. Its result is still awaited. */
const OVERDUE_MS = 60_000;

const OVERDUE =
  "The inspection of the application's files and ports has not ended. " +
  'Check whether a disk hangs, or the processor is overloaded';

/** How long a good rehearsal counts, and how long a failed start blocks its node. */
const REHEARSE_MS = 30_000;

/** Knows what would keep this node from starting an instance, before it has to. */
export class Installation {
  readonly #parts: InstallationParts;
  readonly #inspection: Inspection;
  /** Null until the first inspection has ended. */
  #latest: Installed | null = null;
  /** An inspection that has not ended. On a disk that hangs, each would occupy a thread. */
  #pending: Promise<Installed> | null = null;
  readonly #comparison: OptionComparison | null;
  #rehearsal: { readonly problem: string | null; readonly at: number };
  #rehearsing: Promise<void> | null = null;
  #failedStart: string | null = null;

  constructor(parts: InstallationParts, inspection: Inspection) {
    const { shared } = inspection;
    this.#comparison = shared === undefined ? null : new OptionComparison(parts, shared);
    this.#rehearsal = { problem: null, at: parts.clock.now() };
    this.#parts = parts;
    this.#inspection = inspection;
  }

  /** As of the latest inspection. */
  get report(): Required<Pick<InstanceReport, 'version' | 'obstacle' | 'warnings' | 'options'>> {
    const version = this.#latest?.version ?? null;
    const required = this.#latest && this.#parts.agent.catalog.orders.version;
    return {
      version,
      obstacle: this.#machineObstacle ?? obstacleOf({ version, problem: null }, required),
      warnings: [
        ...(this.#inspection.warnings?.() ?? []),
        ...(this.#comparison?.differences ?? []),
      ],
      options: this.#inspection.shared ?? {},
    };
  }

  /** How long an inspection may take before this node counts as blocked. */
  get overdueMs(): number {
    return extendedMs(OVERDUE_MS, this.#parts.node);
  }

  /** Reports this node as blocked until the next rehearsal, or until a start succeeds. */
  async onFailedStart(reason: string): Promise<void> {
    await this.rehearse();
    this.#failedStart = `The last start has failed: ${reason}`;
  }

  onStart(): void {
    this.#failedStart = null;
  }

  /** The next inspection has the result. Never rejects, and does not wait long for a slow one. */
  async rehearse(): Promise<void> {
    this.#failedStart = null;
    this.#rehearsing ??= this.#rehearseOnce().finally(() => (this.#rehearsing = null));
    await within(this.#parts.clock, INSPECT_MS, this.#rehearsing);
  }

  /** Begins an inspection or joins one, and waits for it without a limit. Never rejects. */
  inspect(): Promise<Installed> {
    this.#pending ??= this.#inspectOnce().finally(() => (this.#pending = null));
    return this.#pending;
  }

  /** Updates `report`, which keeps the last result if the inspection is slow. Never rejects. */
  async refresh(): Promise<void> {
    await within(this.#parts.clock, INSPECT_MS, this.inspect());
  }

  /** Inspects again and again until `signal` is aborted, and lists each change at once. */
  async watch(signal: AbortSignal): Promise<void> {
    const { clock, logger } = this.#parts;
    let told = '';
    while (!signal.aborted) {
      const { problem, at } = this.#rehearsal;
      if (problem !== null || clock.now() - at >= REHEARSE_MS) await this.rehearse();
      await this.refresh();
      if (signal.aborted) return;
      if (this.#comparison !== null) await this.#comparison.update();
      const found = JSON.stringify(this.report);
      if (found !== told) problemsOf(logger).refresh();
      told = found;
      await sleep(clock, INSPECT_MS, signal);
    }
  }

  get #machineObstacle(): StartObstacle | null {
    const found = this.#latest?.problem ?? null;
    if (found !== null) return { kind: 'machine', message: found };
    const error = this.#inspection.trouble?.() ?? this.#failedStart;
    if (error !== null) return { kind: 'machine', message: error, mayNameFiles: true };
    const problem =
      this.#parts.node.problem ?? (this.#parts.successors.haveMoreRoom ? FULL_DISK : null);
    return problem === null ? null : { kind: 'machine', message: problem };
  }

  async #inspectOnce(): Promise<Installed> {
    const overdue = this.#parts.scope.after(this.overdueMs, () => {
      this.#latest = { version: this.#latest?.version ?? null, problem: OVERDUE };
    });
    try {
      const version = (await this.#inspection.inspect?.()) ?? null;
      this.#latest = { version, problem: this.#rehearsal.problem };
    } catch (error) {
      this.#latest = { version: null, problem: messageOf(error) };
    }
    overdue.cancel();
    return this.#latest;
  }

  async #rehearseOnce(): Promise<void> {
    const problem = (await this.#inspection.rehearse?.().then(() => null, messageOf)) ?? null;
    this.#rehearsal = { problem, at: this.#parts.clock.now() };
  }
}

/** Returns why an installation may not start after the version `required`, or null. */
export function obstacleOf(
  { version, problem }: Installed,
  required: string | null,
): StartObstacle | null {
  if (problem !== null) return { kind: 'machine', message: problem };
  if (required === null || !isOlder(version, required)) return null;
  const wayBack = 'quorlite app move, restart or start with --allow-older';
  const message = versionRefusal({ version, required, starter: 'this node', wayBack });
  return { kind: 'version', message };
}
