/**
 * Keeps Podman's records right while its containers are killed. Each container has a *monitor*,
 * which records its end, and then runs a cleanup. If the monitor is killed, Podman takes the
 * container for running, and cannot start it again. If only the container is, a restart policy
 * starts it at once. So Podman is asked to kill the container, and the monitor gets time to finish.
 */

import { execFile } from 'node:child_process';
import fs from 'node:fs';

import { SYSTEM_ENVIRONMENT } from '../base/system/system-programs.ts';
import { type ProcessStatus, readProcess } from './processes.ts';
import { unlessStuck } from './stuck.ts';

type Named = Pick<ProcessStatus, 'pid' | 'session' | 'name'>;

const MONITOR = 'conmon';

/**
 * Neither a monitor nor its cleanup uses a volume, so they may outlive the first kill this long.
 */
const GRACE_MS = 15_000;

/** The monitors among the processes of one instance. */
export class PodmanMonitors {
  readonly #dismissed = new Set<number>();
  #sparedUntil = Infinity;

  /**
   * Returns the processes that are neither a monitor nor in its session, until their time is up.
   */
  others<T extends Named>(all: readonly T[]): readonly T[] {
    if (performance.now() >= this.#sparedUntil) return all;
    const monitors = monitorsIn(all);
    return all.filter(({ session }) => !monitors.includes(session));
  }

  /** Asks Podman to kill the container of each new monitor. Returns whether there was one. */
  async dismiss(all: readonly Named[]): Promise<boolean> {
    this.#sparedUntil = Math.min(this.#sparedUntil, performance.now() + GRACE_MS);
    const fresh = monitorsIn(all).filter((pid) => !this.#dismissed.has(pid));
    for (const pid of fresh) this.#dismissed.add(pid);
    await Promise.all(fresh.map((pid) => unlessStuck(killContainerOf(pid))));
    return fresh.length > 0;
  }
}

function monitorsIn(all: readonly Named[]): number[] {
  return all.filter(({ name }) => name === MONITOR).map(({ pid }) => pid);
}

/** The cleanup's command line has the options with which Podman finds the container. */
async function killContainerOf(monitor: number): Promise<void> {
  if (!(await hasOwnRights(monitor))) return;
  const words = await readList(monitor, 'cmdline');
  const [program, ...cleanup] = words.filter((_, at) =>
    words[at - 1]?.startsWith('--exit-command'),
  );
  const verbAt = cleanup.lastIndexOf('cleanup');
  if (program === undefined || verbAt < 0 || cleanup.includes('--exec')) return;
  const kill = [...cleanup.slice(0, verbAt), 'kill', ...cleanup.slice(-1)];
  const variables = (await readList(monitor, 'environ')).map((one) => one.split(/=(.*)/s, 2));
  const env = { ...SYSTEM_ENVIRONMENT, ...(Object.fromEntries(variables) as NodeJS.ProcessEnv) };
  await new Promise((resolve) => execFile(program, kill, { env, timeout: GRACE_MS }, resolve));
}

/** Any process can take a monitor's name, and must gain no right by naming a command. */
async function hasOwnRights(pid: number): Promise<boolean> {
  const rightsOf = async (one: number): Promise<string> => {
    const lines = readProcess(one, 'status').match(/^(?:Uid|CapEff):.*/gm);
    return `${lines?.join()} ${await fs.promises.readlink(`/proc/${one}/ns/user`)}`;
  };
  return (await rightsOf(pid)) === (await rightsOf(process.pid));
}

async function readList(pid: number, file: 'cmdline' | 'environ'): Promise<string[]> {
  return (await fs.promises.readFile(`/proc/${pid}/${file}`, 'utf8')).split('\0').slice(0, -1);
}
