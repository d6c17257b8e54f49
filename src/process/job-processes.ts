import { SYSTEM_CLOCK } from '../base/system/system.ts';
import { sleep } from '../base/system/waiting.ts';
import { type Anchor, isAbandoned, isAnchorOf, namespaceOf, startAnchor } from './anchor.ts';
import { newJobTag, tagIn } from './mark.ts';
import {
  allProcesses,
  hasProcessTable,
  type ProcessStatus,
  readProcess,
  statusOf,
} from './processes.ts';
import { send } from './sweep.ts';

/** A process that forks and ends while /proc is read hides its child from that one reading. */
const READINGS = 2;

/** A helper such as the `tee` of `> >(tee log)` ends just after its job, and gets this time. */
const HELPERS = { looks: 25, pauseMs: 20 };

/** Tells the processes of one job from the others of its instance, which have the same mark. */
export class JobProcesses {
  readonly tag: number = newJobTag();
  readonly #mark: string;
  readonly #anchor: Anchor | null;

  static async open(mark: string): Promise<JobProcesses> {
    return new JobProcesses(mark, await startAnchor(mark));
  }

  constructor(mark: string, anchor: Anchor | null) {
    this.#mark = mark;
    this.#anchor = anchor;
  }

  /** The words that enter the job's namespace. */
  get entry(): readonly string[] {
    return this.#anchor?.entry ?? [];
  }

  /**
   * Resolves with the processes that the job has left behind. Kills the anchors of this job and of
   * earlier ones whose namespaces are empty, so that they do not pile up.
   */
  async close(): Promise<ProcessStatus[]> {
    if (!hasProcessTable()) return [];
    const left = await this.#search();
    if (left.length === 0) return [];
    const hasAny = (): boolean => left.some(({ pid }) => isLiving(statusOf(pid)));
    for (let look = 0; look < HELPERS.looks && hasAny(); look++)
      await sleep(SYSTEM_CLOCK, HELPERS.pauseMs);
    return await this.#search();
  }

  async #search(): Promise<ProcessStatus[]> {
    const anchors = allProcesses().filter((one) => isAnchorOf(one, this.#mark));
    const namespaces = await readNamespaces();
    const others = new Map(namespaces);
    for (const { pid } of anchors) others.delete(pid);
    const used = new Set(others.values());
    for (const anchor of anchors) {
      const isDone = anchor.pid === this.#anchor?.pid || isAbandoned(anchor);
      const namespace = namespaces.get(anchor.pid);
      if (isDone && namespace !== undefined && !used.has(namespace)) send(anchor.pid, 'SIGKILL');
    }
    const own = this.#anchor === null ? undefined : namespaces.get(this.#anchor.pid);
    const isOwn = (pid: number): boolean =>
      (own !== undefined && others.get(pid) === own) ||
      tagIn(readProcess(pid, 'limits')) === this.tag;
    return allProcesses().filter((one) => isLiving(one) && isOwn(one.pid));
  }
}

/** The status of a process that has gone names no parent. */
function isLiving({ parent, isZombie, isKilled }: ProcessStatus): boolean {
  return !Number.isNaN(parent) && !isZombie && !isKilled;
}

/** Resolves with the time namespace of each process that this user may examine. */
async function readNamespaces(): Promise<ReadonlyMap<number, string>> {
  const namespaces = new Map<number, string>();
  const read = async ({ pid }: ProcessStatus): Promise<void> => {
    const name = await namespaceOf(pid, 'time');
    if (name !== null) namespaces.set(pid, name);
  };
  for (let reading = 0; reading < READINGS; reading++)
    await Promise.all(
      allProcesses()
        .filter(({ pid }) => !namespaces.has(pid))
        .map(read),
    );
  return namespaces;
}
