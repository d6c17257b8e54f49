/**
 * Gives volumes to the pods of this machine. Each target is a bind of its own use of a mount.
 *
 * - `publish` succeeds only while the target shows the volume.
 * - Only `unpublish` removes a published bind. When the tenure ends, the bind stays and is dead:
 *   kubelet restarts containers without asking, and they would start on a bare or a new folder.
 * - A target that waits fails with a code that is not final, so kubelet will unpublish it.
 * - A pod gets its volumes in the order of their names, so two pods do not wait for each other.
 * - Targets are removed in turns. Many unmounts at once starve the node, which then counts as dead.
 */

import { messageOf } from '../../../base/pure/errors.ts';
import { abortable } from '../../../base/system/abortable.ts';
import type { Scope } from '../../../base/system/scope.ts';
import { SerialByKey } from '../../../base/system/serial.ts';
import { within } from '../../../base/system/waiting.ts';
import { podOfTarget } from '../../../process/kubelet-paths.ts';
import type { EngineMountUse } from '../../attach/engine-folders.ts';
import { MOUNT_USES_MAX } from '../../attach/protocol.ts';
import { type MachineCores, StartTurns } from '../../service/tenures/start-turns.ts';
import { CsiError } from './errors.ts';
import type { PodTarget, PodTargets } from './pod-targets.ts';
import { Preparation, type PreparationWait } from './preparation.ts';
import type { TargetAccess } from './requests.ts';
import type { TargetFolders } from './target-folders.ts';

/** What `Targets` works with. */
export interface TargetPorts {
  readonly scope: Scope;
  readonly cores: MachineCores;
  readonly folders: TargetFolders;
  /** Waits for the volume's holder, and mounts the volume. */
  readonly acquire: (volume: string, wait: PreparationWait) => Promise<EngineMountUse>;
}

/** A volume at a path. */
export type TargetPlace = Pick<PodTarget, 'path' | 'volume'>;

/** What kubelet asks for. */
export type TargetRequest = TargetPlace & TargetAccess;

/** Whether a published target still shows its volume. */
export type TargetCondition =
  | { readonly kind: 'live' }
  | { readonly kind: 'dead'; readonly message: string };

type ActiveTarget = TargetRequest & {
  readonly state: 'waiting' | 'live';
  readonly preparation: Preparation;
};

type DeadTarget = TargetPlace & { readonly state: 'dead'; readonly reason: string };

/** How often the driver looks whether somebody has unmounted a target. */
const UNMOUNT_CHECK_MS = 2000;

/** The targets of one node. The kernel's table of mounts is all that outlasts the node. */
export class Targets implements PodTargets {
  readonly #ports: TargetPorts;
  readonly #targets = new Map<string, ActiveTarget | DeadTarget>();
  readonly #listeners: (() => void)[] = [];
  readonly #turnsByPath = new SerialByKey<string>();
  readonly #groupChangesByVolume = new SerialByKey<string>();
  readonly #removals: StartTurns;

  constructor(ports: TargetPorts) {
    this.#ports = ports;
    this.#removals = new StartTurns(ports.scope, ports.cores);
    const reason = 'quorlite has restarted on this machine';
    for (const [path, volume] of ports.folders.mounted())
      this.#set({ path, volume, state: 'dead', reason });
    ports.scope.every(UNMOUNT_CHECK_MS, () => this.#checkMounted());
  }

  list(): readonly PodTarget[] {
    return [...this.#targets.values()].map(({ path, volume, state }) => ({
      path,
      volume,
      state,
      podUid: podOfTarget(path),
    }));
  }

  onChange(listener: () => void): void {
    this.#listeners.push(listener);
  }

  cancel(podUid: string): void {
    for (const target of this.#active)
      if (podOfTarget(target.path) === podUid) withdraw(target, 'the pod is being deleted');
  }

  revoke(podUid: string): void {
    for (const { path, state, preparation } of this.#active)
      if (state === 'live' && podOfTarget(path) === podUid)
        preparation.scope.stop(new Error('it was deleted, and has not ended in time'));
  }

  /** Returns null unless the volume is published at the path. */
  conditionOf({ path, volume }: TargetPlace): TargetCondition | null {
    const target = this.#targets.get(path);
    if (target?.volume !== volume || target.state === 'waiting') return null;
    return target.state === 'dead' ? { kind: 'dead', message: lossOf(target) } : { kind: 'live' };
  }

  /** @throws {CsiError} `UNAVAILABLE` after `waitMs`. The next call continues the same wait. */
  publish(request: TargetRequest, waitMs: number): Promise<void> {
    const { clock } = this.#ports.scope;
    const deadline = clock.now() + waitMs;
    return this.#turnsByPath.run(request.path, async () => {
      this.#checkMounted();
      for (;;) {
        try {
          return await this.#publish(request, Math.max(0, deadline - clock.now()));
        } catch (error) {
          if (!(error instanceof OutOfOrder)) throw error;
        }
      }
    });
  }

  /** Removes a target in any state. The volume is free once its last target is gone. */
  async unpublish({ path, volume }: TargetPlace): Promise<void> {
    for (const target of this.#active)
      if (target.path === path && target.volume === volume)
        withdraw(target, 'kubelet no longer wants the volume');
    await this.#turnsByPath.run(path, async () => {
      const endTurn = await this.#removals.take(this.#ports.scope.signal);
      await this.#remove({ path, volume }).finally(endTurn);
    });
  }

  async #remove({ path, volume }: TargetPlace): Promise<void> {
    const target = this.#targets.get(path);
    if (target !== undefined && target.volume !== volume) return;
    this.#delete(path);
    try {
      await this.#ports.folders.remove(path);
    } catch (error) {
      this.#set({ path, volume, state: 'dead', reason: messageOf(error) });
      throw error;
    } finally {
      if (target !== undefined && target.state !== 'dead') {
        target.preparation.scope.stop();
        await target.preparation.released;
      }
    }
  }

  get #active(): ActiveTarget[] {
    return [...this.#targets.values()].filter((target) => target.state !== 'dead');
  }

  /** Returns the targets of the same pod. */
  #siblingsOf({ path }: TargetPlace): ActiveTarget[] {
    const pod = podOfTarget(path);
    return this.#active.filter((other) => pod !== null && podOfTarget(other.path) === pod);
  }

  async #publish(request: TargetRequest, waitMs: number): Promise<void> {
    const { scope, folders } = this.#ports;
    const target = this.#targets.get(request.path) ?? this.#begin(request);
    if (target.state === 'dead') throw new CsiError('UNAVAILABLE', lossOf(target));
    if (!isSameRequest(target, request))
      throw new CsiError(
        'ALREADY_EXISTS',
        `${request.path} has another volume, or other options. Delete the pod, or undo the ` +
          'change of its PersistentVolume',
      );
    if (target.state === 'live') return;
    const { preparation } = target;
    preparation.onAsked();
    const use = await within(scope.clock, waitMs, preparation.ready);
    if (use === undefined) throw this.#stillWaiting(target);
    try {
      await folders.bind(use, target.path, request);
      use.ended.throwIfAborted();
      preparation.scope.signal.throwIfAborted();
    } catch (error) {
      preparation.scope.stop(error);
      await folders.remove(target.path).catch((cause: unknown) => {
        throw new CsiError('UNAVAILABLE', messageOf(cause));
      });
      throw preparation.scope.signal.reason;
    }
    preparation.onPublished();
    this.#set({ ...target, state: 'live' });
  }

  #begin(request: TargetRequest): ActiveTarget {
    const { path, volume } = request;
    this.#checkAdmissible(request);
    for (const other of this.#siblingsOf(request))
      if (other.state === 'waiting' && other.volume > volume)
        other.preparation.scope.stop(new OutOfOrder());
    const preparation = new Preparation(
      {
        acquire: (wait) => this.#acquireInOrder(request, wait),
        adjust: (use, wait) => this.#applyGroup(request, use, wait),
      },
      this.#ports.scope,
    );
    const target = { ...request, state: 'waiting', preparation } as const;
    this.#set(target);
    preparation.scope.onStop(() => this.#onStopped(path, preparation));
    return target;
  }

  #checkAdmissible({ volume, isExclusive }: TargetRequest): void {
    if (this.#targets.size >= MOUNT_USES_MAX)
      throw new CsiError('RESOURCE_EXHAUSTED', `this machine has ${MOUNT_USES_MAX} mounts already`);
    if (this.#active.some((one) => one.volume === volume && (isExclusive || one.isExclusive)))
      throw new CsiError(
        'FAILED_PRECONDITION',
        `the volume ${volume} is ReadWriteOncePod, and another pod on this machine has it`,
      );
  }

  async #acquireInOrder(request: TargetRequest, wait: PreparationWait): Promise<EngineMountUse> {
    const earlier = this.#siblingsOf(request).filter(({ volume }) => volume < request.volume);
    for (const { volume, preparation } of earlier) {
      wait.onWait(`the pod must first get the volume ${volume}`);
      await abortable(() => Promise.allSettled([preparation.ready]), wait.signal);
    }
    wait.onWait('it is being mounted');
    return await this.#ports.acquire(request.volume, wait);
  }

  async #applyGroup(
    { volume, group, isReadOnly }: TargetRequest,
    use: EngineMountUse,
    { signal, onWait }: PreparationWait,
  ): Promise<void> {
    if (group === null || isReadOnly) return;
    onWait(`its files are being given to fsGroup ${group}, which happens only once`);
    const change = (): Promise<void> => this.#ports.folders.giveToGroup(use, group, signal);
    await abortable(() => this.#groupChangesByVolume.run(volume, change), signal);
  }

  /** kubelet may ask for a volume only after a later one is published, which breaks the order. */
  #stillWaiting(target: ActiveTarget): CsiError {
    const { volume, preparation } = target;
    const later = this.#siblingsOf(target).find(
      (one) => one.state === 'live' && one.volume > volume,
    );
    const deadlock =
      later === undefined
        ? ''
        : `. This pod already has ${later.volume}. If the other pod waits for that, delete either`;
    const reason = preparation.waitReason + deadlock;
    const pod = podOfTarget(target.path);
    this.#ports.scope.logger.warn?.('A pod waits for its volume', { volume, pod, reason });
    return new CsiError('UNAVAILABLE', `Cannot mount ${volume} yet: ${reason}`);
  }

  #onStopped(path: string, preparation: Preparation): void {
    const target = this.#active.find((one) => one.preparation === preparation);
    if (target === undefined) return;
    const reason = messageOf(preparation.scope.signal.reason);
    if (target.state === 'waiting') this.#delete(path);
    else this.#set({ path, volume: target.volume, state: 'dead', reason });
  }

  #checkMounted(): void {
    const live = this.#active.filter(({ state }) => state === 'live');
    if (live.length === 0) return;
    const mounted = this.#ports.folders.mounted();
    for (const { path, preparation } of live)
      if (!mounted.has(path)) preparation.scope.stop(new Error('its folder was unmounted'));
  }

  #set(target: ActiveTarget | DeadTarget): void {
    this.#targets.set(target.path, target);
    this.#notify();
  }

  #delete(path: string): void {
    if (this.#targets.delete(path)) this.#notify();
  }

  /** A listener may call `cancel`, so it runs after the present change. */
  #notify(): void {
    for (const listener of this.#listeners) this.#ports.scope.clock.soon(listener);
  }
}

/** Ends a preparation that must begin again, after that of a volume with an earlier name. */
class OutOfOrder extends Error {}

function isSameRequest(one: TargetRequest, other: TargetRequest): boolean {
  const fields = Object.keys(other) as (keyof TargetRequest)[];
  return fields.every((field) => one[field] === other[field]);
}

function withdraw({ state, preparation }: ActiveTarget, reason: string): void {
  if (state === 'waiting') preparation.scope.stop(new CsiError('ABORTED', reason));
}

function lossOf({ volume, reason }: DeadTarget): string {
  return `this pod has lost the volume ${volume}: ${reason}. Delete the pod`;
}
