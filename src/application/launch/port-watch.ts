/**
 * Notices another program at the application's ports. That can be right, as with nginx before the
 * application, so it is a warning. A program that would serve outdated data blocks the node.
 */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';

import { must } from '../../base/pure/assert.ts';
import { runtimeDescriptor, runtimePath } from '../../base/system/runtime.ts';
import { type ListeningSocket, socketsAt } from '../../process/listening-sockets.ts';
import type { SocketOwner, SocketQuestion } from '../../process/socket-owners.ts';
import { sweeperEnvironment } from '../../process/sweeper-call.ts';
import { placeOfTarget, type TargetAddress } from '../../process/target-address.ts';
import type { Instances } from './instances.ts';

/** What a `PortWatch` looks at. */
export interface PortWatchOptions {
  /** The targets of the proxy, and the address of the health check. */
  readonly targets: readonly TargetAddress[];
  readonly folders: readonly string[];
  readonly instances: Instances;
  /** Whether another member of the cluster is on this machine, and so uses the same ports. */
  readonly sharesMachine: () => boolean;
}

type ListenerVerdict =
  | { readonly kind: 'own'; readonly place: string }
  | { readonly kind: 'other member'; readonly at: number }
  | { readonly kind: 'warning' | 'obstacle'; readonly text: string; readonly at: number };

/** A stranger may open other files later, so it is examined again after this time. */
const AGAIN_MS = 30_000;

/** Ends a search that hangs. On a starved machine, the start of its process takes a minute. */
const SEARCH_MS = 600_000;

/** Knows who listens at the application's ports. Only a new socket costs a search of /proc. */
export class PortWatch {
  readonly #options: PortWatchOptions;
  /** By the inodes of the sockets. */
  readonly #verdicts = new Map<number, ListenerVerdict>();
  #looking: Promise<void> | null = null;

  constructor(options: PortWatchOptions) {
    this.#options = options;
  }

  /** Why no client may be passed to the targets, as of the latest look, or null. */
  get obstacle(): string | null {
    return this.#texts('obstacle')[0] ?? null;
  }

  get warnings(): readonly string[] {
    return this.#texts('warning');
  }

  /** Looks at the ports, or joins a look that has begun. */
  look(): Promise<void> {
    this.#looking ??= this.#look().finally(() => (this.#looking = null));
    return this.#looking;
  }

  /** Sees every socket that listens now, unless the running instance is known to have all ports. */
  async lookUnlessOwn(): Promise<void> {
    const own = [...this.#verdicts.values()].flatMap((one) =>
      one.kind === 'own' ? [one.place] : [],
    );
    if (this.#options.targets.every((target) => own.includes(placeOfTarget(target)))) return;
    await this.#looking;
    await this.look();
  }

  #texts(kind: 'warning' | 'obstacle'): string[] {
    return [
      ...new Set(this.#verdicts.values().flatMap((one) => (one.kind === kind ? [one.text] : []))),
    ];
  }

  async #look(): Promise<void> {
    const { folders, instances } = this.#options;
    const due = (await this.#sockets()).filter(({ inode }) => this.#isDue(inode));
    if (due.length === 0) return;
    const { running } = instances;
    const inodes = due.map(({ inode }) => inode);
    const owners = await askOwners({ inodes, folders, running: running?.scope ?? null });
    if (running !== instances.running) return await this.#look();
    for (const [at, socket] of due.entries()) {
      const owner = must(owners[at], () => `No answer for socket ${socket.inode}`);
      this.#verdicts.set(socket.inode, this.#judge(socket, owner));
    }
    // A socket that has closed during the search has no owner, and is no stranger.
    await this.#sockets();
  }

  /** Returns the sockets at the targets, and forgets all others. */
  async #sockets(): Promise<ListeningSocket[]> {
    const sockets = await socketsAt(this.#options.targets);
    for (const known of this.#verdicts.keys())
      if (!sockets.some(({ inode }) => inode === known)) this.#verdicts.delete(known);
    return sockets;
  }

  #isDue(inode: number): boolean {
    const verdict = this.#verdicts.get(inode);
    if (verdict === undefined) return true;
    if (verdict.kind === 'own') return this.#options.instances.running === null;
    if (verdict.kind === 'other member' && this.#options.instances.running !== null) return true;
    return performance.now() - verdict.at >= AGAIN_MS;
  }

  #judge(socket: ListeningSocket, owner: SocketOwner): ListenerVerdict {
    const { inode, uid } = socket;
    const place = placeOfTarget(socket);
    const user = uid === null ? 'another user' : `user ${uid}`;
    const { prefix, running } = this.#options.instances;
    const at = performance.now();
    const listens = `listens on the application's ${place}`;
    const remedy =
      'Unless it passes clients on to the application, stop it and disable its service';
    if (owner.kind !== 'stranger') {
      // A node that may not inspect its own command takes a new socket for that command's.
      const isOwn = owner.kind === 'instance' || (running !== null && !this.#verdicts.has(inode));
      return isOwn
        ? { kind: 'own', place }
        : { kind: 'warning', at, text: `A process of ${user} ${listens}. ${remedy}` };
    }
    const who = `${owner.pid} (${owner.name})`;
    if (owner.bareFile !== null) {
      const text =
        `process ${who} ${listens}, and uses ${owner.bareFile}, which is not in the volume. ` +
        'Stop it, and disable its service';
      return { kind: 'obstacle', at, text };
    }
    if (owner.mark?.startsWith(prefix) === true)
      return {
        kind: 'obstacle',
        at,
        text: `process ${who} of an earlier instance ${listens}. Kill it`,
      };
    // The active instance frees the port before this standby needs it.
    if (owner.mark !== null && running === null && this.#options.sharesMachine())
      return { kind: 'other member', at };
    const advice = owner.mark === null ? remedy : 'Another node on this machine has started it';
    return { kind: 'warning', at, text: `Process ${who} ${listens}. ${advice}` };
  }
}

/** Takes the first line as the answer, because a read that is stuck delays the sweeper's exit. */
async function askOwners(question: SocketQuestion): Promise<SocketOwner[]> {
  const env = sweeperEnvironment(question);
  const child = spawn(runtimePath(3), [env.SWEEPER, 'sockets'], {
    cwd: '/',
    env,
    stdio: ['ignore', 'pipe', 'inherit', runtimeDescriptor()],
    timeout: SEARCH_MS,
    killSignal: 'SIGKILL',
  });
  await once(child, 'spawn');
  const output = must(child.stdout, () => 'The sweeper has no output');
  for await (const line of createInterface(output)) return JSON.parse(line) as SocketOwner[];
  throw new Error("Cannot find out who listens on the application's ports: the search has failed");
}
