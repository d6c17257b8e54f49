import { type ChildProcess, spawn } from 'node:child_process';
import { existsSync } from 'node:fs';
import type { Socket } from 'node:net';
import { createInterface } from 'node:readline';

import type { Logger } from '../base/pure/logger.ts';
import { problemsOf } from '../base/pure/problems/list.ts';
import { runtimeDescriptor } from '../base/system/runtime.ts';
import { shell } from './entrance.ts';
import type { InstanceScope } from './members.ts';
import {
  NODE_LOG,
  STALE_READERS,
  sweeperEnvironment,
  type SweepLogLine,
  type SweepOrder,
} from './sweeper-call.ts';
import { CGROUP_REMEDY, CGROUP_RISK, leaveNodeCgroup } from './watchdog-cgroup.ts';

/** The script's descriptor of the executable, which an upgrade may delete at any time. */
const HELD_RUNTIME = NODE_LOG - 1;

/**
 * Waits for a line or the end of its input, and then passes the input to the sweeper. So the death
 * of the node ends the instance in the same way as an order does. The first process's group is
 * stopped at once, and is killed even if the sweeper cannot start.
 *
 * Meanwhile the script looks regularly whether the node is stopped, as by Ctrl-Z, and pauses the
 * instance for that long. Otherwise the instance would go on beside the one that replaces it. Where
 * `read` has a time limit, the script waits without a new process, on a socket that stays silent.
 */
const SCRIPT = `
group() { [ -z "$FIRST" ] || kill "-$1" "-$FIRST"; }
find_runtime() { [ -x "$RUNTIME" ] || RUNTIME=/proc/self/fd/${HELD_RUNTIME}; }
[ -n "$HOLDS" ] || exec 3</dev/null
exec 5<&0
done=resume
nap() { read -r -t "$LOOK" _ <&6 || [ "$?" -gt 128 ] || sleep "$LOOK"; }
while nap && kill -0 "$$"; do
  read -r state < "/proc/$PPID/stat" || state=$(ps -o state= -p "$PPID")
  case \${state##*") "} in T*) due=pause ;; *) due=resume ;; esac
  [ "$due" = "$done" ] || { find_runtime; "$RUNTIME" "$SWEEPER" "$due"; }
  done=$due
done 6<&1 >/dev/null 3<&- 5<&- ${NODE_LOG}>&- &
trap '' TERM HUP INT
read -r _ || group STOP
find_runtime
"$RUNTIME" "$SWEEPER" end <&5 &
exec 3<&- ${NODE_LOG}>&-
wait "$!" || group KILL
[ -z "$SCRATCH" ] || rm -rf "$SCRATCH"
kill -TERM "-$$"
wait`;

/** The pause before a watchdog that was killed, or could not start its sweeper, is replaced. */
const RESTART_MS = 500;

/** Whether this process has logged that its watchdogs stay in its cgroup. */
let hasLoggedCgroup = false;

/** What a watchdog is responsible for. */
export interface WatchdogCharge {
  readonly scope: InstanceScope;
  readonly logger: Logger;
  /** How often the watchdog looks whether its parent is stopped. The default is each second. */
  readonly lookSeconds?: number;
  /** A directory that must not outlive the instance. */
  readonly scratch: string | null;
  /**
   * Returns the socket that keeps the mounts alive, and the descriptors that reserve a namespace.
   */
  readonly holds: () => readonly (Socket | number)[];
}

/** A small process that ends all processes of an instance when the node says so, or has died. */
export class Watchdog {
  /** The processes that have not ended since they were killed. It is empty before that is known. */
  survivors: readonly string[] = [];
  /** Resolves when the watchdog of a mount has left the node's cgroup, or cannot. */
  moved: Promise<void> = Promise.resolve();
  readonly #charge: WatchdogCharge;
  readonly #searched = Promise.withResolvers<void>();
  readonly #killed = Promise.withResolvers<void>();
  readonly #ended = Promise.withResolvers<void>();
  readonly #orders: SweepOrder[] = [];
  #state: 'keeping' | 'killing' | 'ended' = 'keeping';
  #input: Socket | null = null;

  /** Kills the processes whose marks begin with `mark`, and new ones too until it has `ended`. */
  static killLeftovers(mark: string, volumes: InstanceScope['volumes'], logger: Logger): Watchdog {
    const scope = { mark, first: null, namespace: null, volumes };
    const watchdog = new Watchdog({ scope, logger, scratch: null, holds: () => [] });
    watchdog.kill();
    return watchdog;
  }

  constructor(charge: WatchdogCharge) {
    this.#charge = charge;
    this.#start();
  }

  /**
   * Resolves when the sweeper has tried to kill every process. It holds the mounts until it has.
   */
  get killed(): Promise<void> {
    return this.#killed.promise;
  }

  /** Resolves when `survivors` is known, or the sweeper has failed. A slow one is awaited. */
  get searched(): Promise<void> {
    return this.#searched.promise;
  }

  /** Resolves when the instance has no process left. That follows `kill`, or an order to all. */
  get ended(): Promise<void> {
    return this.#ended.promise;
  }

  order(order: SweepOrder): void {
    if (this.#state !== 'keeping') return;
    if (this.#orders.length === 0) this.#input?.write('\n');
    this.#orders.push(order);
    this.#input?.write(`${JSON.stringify(order)}\n`);
  }

  kill(): void {
    if (this.#state !== 'keeping') return;
    this.#state = 'killing';
    this.#input?.end();
  }

  #start(): void {
    const child = this.#spawn();
    // Each failure also closes the process.
    child.on('error', () => {});
    child.once('close', () => this.#onClose());
    if (child.pid === undefined) return;
    if (this.#charge.holds().length > 0) this.moved = this.#move(child.pid);
    const output = child.stdout as Socket;
    // The loop of a killed watchdog would keep its output open, and so delay the replacement.
    child.once('exit', (_code, signal) => signal !== null && output.destroy());
    createInterface(output).on('line', (line) => this.#onLine(line));
    this.#input = (child.stdin as Socket).on('error', () => {});
    // A process that cannot be killed must not keep the node from exiting.
    for (const handle of [child, output, this.#input]) handle.unref();
    if (this.#state === 'killing') this.#input.end();
    else for (const order of this.#orders.splice(0)) this.order(order);
  }

  #spawn(): ChildProcess {
    const { scope, logger, scratch, lookSeconds = 1 } = this.#charge;
    const holds = this.#charge.holds();
    // The id of a first process that has ended may be given to another.
    const isOver = this.#state === 'killing' || this.#orders.some(({ to }) => to === 'all');
    const first = isOver ? null : scope.first;
    const [program = '/bin/sh', ...flags] = process.platform === 'linux' ? shell() : [];
    const used = ['pipe', 'pipe', 'ignore', ...holds] as const;
    const unused = Array.from({ length: HELD_RUNTIME - used.length }, () => 'ignore' as const);
    return spawn(program, [...flags, '-c', SCRIPT, 'keeper'], {
      cwd: '/',
      detached: true,
      stdio: [...used, ...unused, runtimeDescriptor(), 2],
      env: {
        // So may the name of a namespace that is no longer reserved.
        ...sweeperEnvironment({
          ...scope,
          first,
          namespace: holds.length > 0 ? scope.namespace : null,
        }),
        FIRST: String(first ?? ''),
        HOLDS: holds.length > 0 ? 'yes' : '',
        LOOK: String(lookSeconds),
        SCRATCH: scratch ?? '',
        SWEEPER_LOG_LEVELS: (['info', 'warn'] as const)
          .filter((one) => logger[one] !== undefined)
          .join(),
      },
    });
  }

  async #move(pid: number): Promise<void> {
    const reason = await leaveNodeCgroup(pid);
    const { logger } = this.#charge;
    if (reason === null || this.#state === 'ended') return;
    if (process.geteuid?.() === 0) {
      const message = `A volume's watchdog stays in the node's cgroup: ${reason}. ${CGROUP_RISK}`;
      problemsOf(logger).raise({ kind: 'watchdog-cgroup', message, fields: { reason } }, this);
    } else if (!hasLoggedCgroup) {
      hasLoggedCgroup = true;
      // Without root, only the unit can help. It may do so already, so this is no problem.
      logger.info?.(`${CGROUP_RISK}. ${CGROUP_REMEDY}`, { reason });
    }
  }

  #onLine(text: string): void {
    const line = JSON.parse(text) as string[] | SweepLogLine;
    if (Array.isArray(line)) return this.#onSurvivors(line);
    const { logger } = this.#charge;
    logger[line.level]?.(line.message, line.fields);
    if (line.message === STALE_READERS)
      for (const pid of line.pids ?? []) this.#reportStaleReader(pid);
  }

  #reportStaleReader(pid: number): void {
    const message = `The process ${pid} keeps files of an ended mount open, and may read old data`;
    const stop = problemsOf(this.#charge.logger).watch(() => {
      // Unlike the files in it, the directory of a process answers at once.
      if (existsSync(`/proc/${pid}`)) return [{ kind: 'stale-reader', subject: `${pid}`, message }];
      stop();
      return [];
    });
  }

  #onSurvivors(survivors: readonly string[]): void {
    this.survivors = survivors;
    this.#killed.resolve();
    if (survivors.length === 0) {
      this.#state = 'ended';
      this.#ended.resolve();
      problemsOf(this.#charge.logger).replace(this, []);
    }
    this.#searched.resolve();
  }

  #onClose(): void {
    this.#input = null;
    if (this.#state === 'killing') this.#searched.resolve();
    // tidy-allow scopes: nothing may stop a watchdog before its processes have ended
    if (this.#state !== 'ended') setTimeout(() => this.#start(), RESTART_MS).unref();
  }
}
