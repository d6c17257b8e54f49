// What `quorlite run` and `quorlite sidecar` share when they run a command.

import type { Supervision } from '../../application/supervisor/supervisor.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { SupervisionOptions } from './options.ts';

/** The signals that mean nothing to the node, and go to the command. */
const PASSED_ON = ['SIGQUIT', 'SIGUSR1', 'SIGUSR2', 'SIGWINCH'] as const;

/**
 * Passes signals on from now on, and SIGHUP as `reload`.
 *
 * @throws {QuorliteError} if this platform runs no command
 */
export function passSignals(
  reload: NodeJS.Signals | 'none',
  signal: (name: NodeJS.Signals) => void,
): void {
  if (process.platform === 'win32') throw refusal('it needs Linux or macOS. Use WSL');
  for (const name of PASSED_ON) process.on(name, () => signal(name));
  process.on('SIGHUP', () => {
    if (reload !== 'none') signal(reload);
  });
}

/** Returns the limits that the options give a supervisor. */
export function limitsOf(
  options: SupervisionOptions,
): Pick<Supervision, 'cutOffMs' | 'stopMs' | 'restarts'> {
  return { cutOffMs: options.cutOff, stopMs: options.stopTimeout, restarts: options.restarts };
}

/** Returns the error for a command that cannot be run. */
export function refusal(reason: string): QuorliteError {
  return new QuorliteError('configuration', `Cannot run the command: ${reason}`);
}
