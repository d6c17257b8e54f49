import { SYSTEM_CLOCK } from '../base/system/system.ts';
import { sleep } from '../base/system/waiting.ts';
import { InstanceMembers, type InstanceScope } from './members.ts';
import { PodmanMonitors } from './podman.ts';
import { hasProcessTable, type ProcessStatus, withDescendants } from './processes.ts';

/** A process, or a group if its id is negative. */
type SignalTarget = ProcessStatus;

const LOOK_MS = 20;

/**
 * Signals the processes of an instance. Without /proc, those are the group of its first process.
 */
export class Sweep {
  readonly #first: number | null;
  readonly #members: Pick<InstanceMembers, 'search' | 'remaining' | 'anchors'>;
  readonly #monitors = new PodmanMonitors();
  /** The first process, and all that a search has found below it. */
  #below: ReadonlySet<number>;
  readonly #signalled = new Set<number>();
  readonly #detached: SignalTarget[] = [];

  constructor(scope: InstanceScope) {
    const group = (): Promise<SignalTarget[]> => Promise.resolve(groupOf(scope.first));
    this.#first = scope.first;
    this.#below = new Set(scope.first === null ? [] : [scope.first]);
    this.#members = hasProcessTable()
      ? new InstanceMembers(scope)
      : { search: group, remaining: group, anchors: [] };
  }

  /**
   * Signals the first process. SIGINT goes to its whole group, as from a terminal: a shell neither
   * passes it on nor ends before its child does.
   */
  async signalFirst(name: NodeJS.Signals): Promise<void> {
    // The search remembers the children that the first process may leave behind.
    await this.#search();
    if (this.#first === null) return;
    // A command that keeps its terminal has no group of its own.
    if (name !== 'SIGINT' || !send(-this.#first, name)) send(this.#first, name);
  }

  /** Asks all processes to end. In a container, only the first is asked, which tells the others. */
  async signalAll(name: NodeJS.Signals): Promise<void> {
    const all = this.#monitors.others(await this.#search());
    const contained = new Set(all.filter(({ hasOwnPids }) => hasOwnPids).map(({ pid }) => pid));
    for (const one of all) if (!contained.has(one.parent)) this.#end(one, name);
  }

  async resume(): Promise<void> {
    for (const { pid } of await this.#search()) send(pid, 'SIGCONT');
  }

  /** Stops all processes, also those that are started meanwhile, and returns them. */
  async pause(): Promise<readonly SignalTarget[]> {
    const stopped = new Set<number>();
    for (;;) {
      const all = await this.#search();
      const fresh = this.#monitors
        .others(all)
        .filter(({ pid }) => !stopped.has(pid) && send(pid, 'SIGSTOP'));
      if (fresh.length === 0) return all;
      for (const { pid } of fresh) stopped.add(pid);
    }
  }

  /**
   * Kills all processes. They are stopped first, so that none reacts to the end of another. Returns
   * those that were found, and whether any of them may run again.
   */
  async kill(): Promise<{ readonly found: readonly SignalTarget[]; readonly mayRun: boolean }> {
    const paused = await this.pause();
    const hasWaited = await this.#monitors.dismiss(paused);
    const found = hasWaited ? await this.pause() : paused;
    const spared = this.#monitors
      .others(found)
      .filter((one) => !this.#end(one, 'SIGKILL') && !one.isKilled);
    if (found.length === 0) for (const pid of this.#members.anchors) send(pid, 'SIGKILL');
    return { found, mayRun: spared.length > 0 };
  }

  /** Resolves when no process is left, or `signal` is aborted. */
  async awaitEnd(signal: AbortSignal): Promise<void> {
    while (!signal.aborted && (await this.#members.remaining()).length > 0)
      await sleep(SYSTEM_CLOCK, LOOK_MS, signal);
  }

  /** Returns the processes that were told to end and were not below the first one, each once. */
  takeDetached(): readonly SignalTarget[] {
    return this.#detached.splice(0);
  }

  async #search(): Promise<readonly SignalTarget[]> {
    const all = await this.#members.search();
    this.#below = withDescendants(all, [...this.#below]);
    return all;
  }

  #end(target: SignalTarget, name: NodeJS.Signals): boolean {
    const { pid } = target;
    if (!send(pid, name)) return false;
    if (!this.#below.has(pid) && !this.#signalled.has(pid)) this.#detached.push(target);
    this.#signalled.add(pid);
    return true;
  }
}

function groupOf(first: number | null): SignalTarget[] {
  if (first === null || !send(-first, 0)) return [];
  return [
    {
      pid: -first,
      parent: 0,
      session: first,
      hasOwnPids: false,
      name: 'process group',
      isKilled: false,
      isZombie: false,
      isRoot: false,
    },
  ];
}

/** Returns false if the process has ended, or this user may not signal it. */
export function send(pid: number, name: NodeJS.Signals | 0): boolean {
  try {
    return process.kill(pid, name);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'ESRCH' || code === 'EPERM') return false;
    throw error;
  }
}
