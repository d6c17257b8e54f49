import type { StartObstacle } from '../../base/pure/application-report.ts';
import { messageOf } from '../../base/pure/errors.ts';
import { sleep, withTimeout } from '../../base/system/waiting.ts';
import { type Parts, STEP_MS } from '../control/parts.ts';
import { isOlder } from './versions.ts';

/** How a node looks at the application that is installed on its machine. */
export interface Inspection {
  /** Resolves with its version, if it has one. Rejects with the reason if it could not start. */
  readonly inspect?: () => Promise<string | null>;
  /** Returns why `check` or `begin` will fail until an operator acts, if that is known. */
  readonly trouble?: () => string | null;
}

/** The result of one inspection. */
export interface Installed {
  readonly version: string | null;
  readonly problem: string | null;
}

const INSPECT_MS = 2000;

/** Knows what would keep this node from starting a copy, before it has to. */
export class Installation {
  readonly #parts: Parts;
  readonly #inspection: Inspection;
  #latest: Installed = { version: null, problem: null };
  /** An inspection that has not ended. On a disk that hangs, each would occupy a thread. */
  #pending: Promise<string | null> | null = null;

  constructor(parts: Parts, inspection: Inspection) {
    this.#parts = parts;
    this.#inspection = inspection;
  }

  /** As of the latest inspection. */
  get report(): { readonly version: string | null; readonly obstacle: StartObstacle | null } {
    const { version } = this.#latest;
    const problem =
      this.#latest.problem ?? this.#inspection.trouble?.() ?? this.#parts.node.problem;
    const required = this.#parts.agent.catalog.orders.version;
    return { version, obstacle: obstacleOf({ version, problem }, required) };
  }

  /** Never rejects. */
  async inspect(): Promise<Installed> {
    const { inspect } = this.#inspection;
    if (inspect === undefined) return this.#latest;
    this.#pending ??= inspect().finally(() => (this.#pending = null));
    const pending = this.#pending;
    const limit = { clock: this.#parts.clock, timeoutMs: STEP_MS };
    this.#latest = await withTimeout(limit, () => pending).then(
      (version) => ({ version, problem: null }),
      (error: unknown) => ({ version: null, problem: messageOf(error) }),
    );
    return this.#latest;
  }

  /** Inspects again and again until `signal` is aborted, and logs each change. */
  async watch(signal: AbortSignal): Promise<void> {
    const { agent, clock, logger } = this.#parts;
    let told: string | null = null;
    while (!signal.aborted) {
      const installed = await this.inspect();
      const reason = obstacleOf(installed, agent.catalog.orders.version)?.message ?? null;
      if (reason !== told && reason !== null)
        logger.warn?.('This node could not start the application', { reason });
      else if (reason !== told) logger.info?.('This node can start the application again');
      told = reason;
      await sleep(clock, INSPECT_MS, signal);
    }
  }
}

/** Returns why an installation may not start after the version `required`, or null. */
export function obstacleOf(
  { version, problem }: Installed,
  required: string | null,
): StartObstacle | null {
  if (problem !== null) return { kind: 'machine', message: problem };
  if (!isOlder(version, required)) return null;
  const own = version === null ? 'an application without a version' : `version ${version}`;
  const remedy =
    version === null ? 'Give this node --app-version-file or --app-version' : 'Deploy that version';
  const message =
    `Cannot start ${own} after version ${required}. ${remedy}. To go back, run ` +
    'quorlite app move, restart or start with --allow-older';
  return { kind: 'version', message };
}
