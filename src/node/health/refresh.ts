import { problemsOf } from '../../base/pure/problems/list.ts';
import { Scope, type ScopePorts } from '../../base/system/scope.ts';

/** A problem reaches the log within this time, also if nobody asks for the status. */
const REFRESH_MS = 10_000;

/** Refreshes the node's list at intervals until `stopped`. That keeps no process alive. */
export function refreshProblems(ports: ScopePorts, stopped: Promise<unknown>): void {
  const scope = new Scope(ports);
  const refreshLater = (): void => {
    const timer = scope.after(REFRESH_MS, () => {
      problemsOf(ports.logger).refresh();
      refreshLater();
    });
    timer.unref?.();
  };
  refreshLater();
  void stopped.then(() => scope.stop());
}
