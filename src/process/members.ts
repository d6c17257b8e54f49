/**
 * Finds the processes of an instance. They are:
 *
 * - those with its mark;
 * - those in its UTS namespace, or in the time namespace of one of its anchors. Both remain when
 *   `su` or `runuser` resets the mark;
 * - those of a container that was given one of its volumes;
 * - the children of all these, and the members of their sessions.
 */

import fs from 'node:fs';

import { AnchoredNamespaces, isAnchorOf, namespaceOf } from './anchor.ts';
import { isGivenVolume, type VolumeSighting } from './containers.ts';
import { markIn } from './mark.ts';
import { readFirstMountId, readMountTable } from './mount-table.ts';
import { allProcesses, type ProcessStatus, readProcess, withDescendants } from './processes.ts';
import { unlessStuck } from './stuck.ts';
import { writingContainersFile } from './writing-containers.ts';

/** What identifies the processes of an instance. */
export interface InstanceScope {
  /** Its mark. The prefix of a node's marks stands for all instances of that node. */
  readonly mark: string;
  /** The command's first process, which leads a session. */
  readonly first: number | null;
  /** Its UTS namespace, and the mount's process, whose session is in there but is no member. */
  readonly namespace: { readonly name: string; readonly owner: number } | null;
  /** The `scratch` of a volume is the folder with its state files. */
  readonly volumes: readonly { readonly path: string; readonly scratch: string }[];
}

/** The living processes of an instance. A member stays one when its parent ends. */
export class InstanceMembers {
  readonly #scope: InstanceScope;
  readonly #anchored = new AnchoredNamespaces();
  #anchors: readonly number[] = [];
  #known: ReadonlySet<number>;

  constructor(scope: InstanceScope) {
    this.#scope = scope;
    this.#known = new Set(scope.first === null ? [] : [scope.first]);
  }

  /** The anchors at the last search. They are no members, because they must end last. */
  get anchors(): readonly number[] {
    return this.#anchors;
  }

  /** Examines every process of the machine. */
  async search(): Promise<readonly ProcessStatus[]> {
    const sighting = await this.#sight();
    const candidates = this.#candidates();
    this.#anchors = candidates
      .filter((one) => isAnchorOf(one, this.#scope.mark))
      .map(({ pid }) => pid);
    const all = this.#withoutAnchors(candidates);
    const marked = all.filter((one) => this.#isMarked(one));
    this.#extend(all, [...marked, ...inContainers(all, sighting)]);
    for (const anchor of this.#anchors) await this.#anchored.add(anchor);
    // Reading a namespace can wait for the process, so it is the last resort.
    const others = all.filter(({ pid }) => !this.#known.has(pid));
    const isInside = await Promise.all(others.map((one) => this.#isInNamespace(one)));
    return this.#extend(
      all,
      others.filter((_, at) => isInside[at]),
    );
  }

  /** Like `search`, but cheaper: while known members live, it adds only their descendants. */
  async remaining(): Promise<readonly ProcessStatus[]> {
    const known = this.#extend(this.#withoutAnchors(this.#candidates()), []);
    return known.length > 0 ? known : await this.search();
  }

  #extend(all: readonly ProcessStatus[], found: readonly ProcessStatus[]): ProcessStatus[] {
    const pids = withDescendants(all, [...this.#known, ...found.map(({ pid }) => pid)]);
    const members = all.filter(({ pid }) => pids.has(pid));
    this.#known = new Set(members.map(({ pid }) => pid));
    return members;
  }

  /** Leaves out this process and its ancestors, as when a job has started the node. */
  #candidates(): ProcessStatus[] {
    const all = new Map(allProcesses().map((one) => [one.pid, one]));
    for (let own = all.get(process.pid); own !== undefined; own = all.get(own.parent))
      all.delete(own.pid);
    const owner = this.#scope.namespace?.owner;
    return [...all.values()].filter(({ isZombie, session }) => !isZombie && session !== owner);
  }

  #withoutAnchors(all: readonly ProcessStatus[]): ProcessStatus[] {
    return all.filter(({ pid }) => !this.#anchors.includes(pid));
  }

  #isMarked({ pid }: ProcessStatus): boolean {
    return markIn(readProcess(pid, 'limits'))?.startsWith(this.#scope.mark) === true;
  }

  async #isInNamespace({ pid }: ProcessStatus): Promise<boolean> {
    const { namespace } = this.#scope;
    const [uts, isAnchored] = await Promise.all([
      namespace === null ? null : namespaceOf(pid, 'uts'),
      this.#anchored.contain(pid),
    ]);
    return isAnchored || uts === namespace?.name;
  }

  async #sight(): Promise<VolumeSighting> {
    const { mark, volumes } = this.#scope;
    const files = volumes.map(({ scratch }) => writingContainersFile(scratch));
    const texts = await Promise.all(
      files.map((file) => unlessStuck(fs.promises.readFile(file, 'utf8'))),
    );
    return {
      mark,
      paths: volumes.map(({ path }) => path),
      machine: [...readMountTable('self'), ...readMountTable(1)],
      writers: new Set(texts.flatMap((text) => text?.match(/.+/g) ?? [])),
    };
  }
}

/** Most processes have the mounts of the node or the machine, which are many under Kubernetes. */
function inContainers(all: readonly ProcessStatus[], sighting: VolumeSighting): ProcessStatus[] {
  if (sighting.paths.length === 0) return [];
  const outside = [readFirstMountId('self'), readFirstMountId(1)];
  return all
    .filter(({ pid }) => !outside.includes(readFirstMountId(pid)))
    .filter(({ pid, hasOwnPids }) =>
      isGivenVolume({ mounts: readMountTable(pid), hasOwnPids }, sighting),
    );
}
