/**
 * Tells systemd how the node is; see sd_notify(3). Node has no Unix datagram sockets, so each
 * message takes a run of systemd-notify, and the unit needs NotifyAccess=all.
 */

import { execFile } from 'node:child_process';
import { promisify } from 'node:util';

import { messageOf } from '../../base/pure/errors.ts';
import { type Logger, LogLimit } from '../../base/pure/logger.ts';
import { Scope } from '../../base/system/scope.ts';
import { Serial } from '../../base/system/serial.ts';
import { findSystemProgram } from '../../base/system/system-programs.ts';
import { SYSTEM_CLOCK } from '../../base/system/system.ts';
import type { AssembledNode } from '../../node/assemble.ts';
import { isStartComplete, observeService, type ServiceState } from './service-state.ts';

/** How often the node is observed, until its start is complete and afterwards. */
const STARTING_LOOK_MS = 250;
const LOOK_MS = 5000;

/** How often a node shows that it lives, unless the watchdog needs more. */
const ALIVE_MS = 30_000;

/** A start times out only if the node is silent for this long. Replaying a journal blocks it. */
const SILENT_START_MS = 600_000;

const SEND_MS = 10_000;
const STATUS_LENGTH_MAX = 300;

/** What a `ServiceManager` reports to, and about. */
interface ServiceLink {
  readonly program: string;
  readonly socket: string;
  readonly watchdogMs: number;
  readonly hasCommand: boolean;
  readonly logger: Logger;
}

/** The systemd that has started this process. */
export class ServiceManager implements Disposable {
  readonly #link: ServiceLink;
  readonly #scope: Scope;
  readonly #sending = new Serial();
  readonly #logLimit = new LogLimit(SYSTEM_CLOCK, 600_000);
  #phase: 'starting' | 'ready' | 'stopping' = 'starting';

  /**
   * Returns null if no manager listens. Otherwise its variables are removed, so that the
   * application does not answer for the node. They stay if the node cannot answer itself.
   */
  static find(node: Pick<ServiceLink, 'hasCommand' | 'logger'>): ServiceManager | null {
    const { NOTIFY_SOCKET: socket, WATCHDOG_USEC: watchdog } = process.env;
    if (!socket) return null;
    const program = findSystemProgram('systemd-notify');
    if (program === null) {
      node.logger.warn?.('Cannot notify systemd: install systemd-notify, or use Type=exec');
      return null;
    }
    for (const name of ['NOTIFY_SOCKET', 'WATCHDOG_USEC', 'WATCHDOG_PID'])
      Reflect.deleteProperty(process.env, name);
    const watchdogMs = Number(watchdog) > 0 ? Number(watchdog) / 1000 : Infinity;
    return new ServiceManager({ ...node, program, socket, watchdogMs });
  }

  constructor(link: ServiceLink) {
    this.#link = link;
    this.#scope = new Scope({ clock: SYSTEM_CLOCK, logger: link.logger });
    this.#scope.spawn(this.#showLife());
    process.on('SIGHUP', () => this.#onReload());
  }

  /** Reports the state of a node until that stops. */
  follow(node: AssembledNode): void {
    const scope = this.#scope.child();
    void node.stopped.then(() => scope.stop());
    scope.spawn(this.#report(node, scope));
  }

  onStopping(): void {
    this.#phase = 'stopping';
    void this.#send('STOPPING=1', 'STATUS=Stopping');
  }

  [Symbol.dispose](): void {
    this.#scope.stop();
  }

  /** The node reads changed certificates and secrets by itself, so a reload is complete at once. */
  #onReload(): void {
    if (this.#phase !== 'ready') return;
    void this.#send('RELOADING=1', `MONOTONIC_USEC=${process.hrtime.bigint() / 1000n}`);
    void this.#send('READY=1');
  }

  /** The watchdog asks only whether the node runs. A restart would not bring a majority back. */
  async #showLife(): Promise<void> {
    const { watchdogMs } = this.#link;
    while (!this.#scope.isStopped) {
      if (this.#phase === 'starting')
        await this.#send(`EXTEND_TIMEOUT_USEC=${SILENT_START_MS * 1000}`);
      else if (watchdogMs < Infinity) await this.#send('WATCHDOG=1');
      await this.#scope.sleep(Math.min(ALIVE_MS, watchdogMs / 4));
    }
  }

  async #report(node: AssembledNode, scope: Scope): Promise<void> {
    const { hasCommand } = this.#link;
    let told = '';
    let kind: ServiceState['kind'] | null = null;
    let sinceMs = 0;
    while (!scope.isStopped) {
      const isStarting = this.#phase === 'starting';
      const state = await observeService(node, { hasCommand, isStarting });
      if (this.#phase === 'stopping' || scope.isStopped) return;
      if (state.kind !== kind) sinceMs = performance.now();
      kind = state.kind;
      const status = `STATUS=${state.text.replaceAll(/\p{Cc}/gu, ' ').slice(0, STATUS_LENGTH_MAX)}`;
      if (status !== told && (await this.#send(status))) told = status;
      if (isStartComplete(kind, performance.now() - sinceMs)) await this.#becomeReady();
      await scope.sleep(isStarting ? STARTING_LOOK_MS : LOOK_MS);
    }
  }

  /** A reload can follow the message before its sender has ended. */
  async #becomeReady(): Promise<void> {
    if (this.#phase !== 'starting') return;
    this.#phase = 'ready';
    while (this.#phase === 'ready' && !this.#scope.isStopped && !(await this.#send('READY=1')))
      await this.#scope.sleep(LOOK_MS);
  }

  /** Resolves with whether the message was sent. Never rejects. */
  async #send(...fields: readonly string[]): Promise<boolean> {
    const { program, socket, logger } = this.#link;
    const options = { env: { NOTIFY_SOCKET: socket }, cwd: '/', timeout: SEND_MS };
    try {
      await this.#sending.run(() => promisify(execFile)(program, fields, options));
      return true;
    } catch (error) {
      if (this.#phase !== 'stopping' && this.#logLimit.allows())
        logger.warn?.('Cannot notify systemd', { reason: messageOf(error) });
      return false;
    }
  }
}
