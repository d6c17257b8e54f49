import { isOperational } from '../../../src/base/system/failures.ts';
import type { Scope } from '../../../src/base/system/scope.ts';
import { whenAborted } from '../../../src/base/system/waiting.ts';
import type { AssembledNode } from '../../../src/node/assemble.ts';
import type { PodTarget, PodTargets } from '../../../src/volume/kubernetes/csi/pod-targets.ts';

/** The targets of one process: real tenures without mounts. Each pod has one volume. */
export class SimulatedTargets implements PodTargets {
  readonly #node: AssembledNode;
  readonly #scope: Scope;
  /** Stopping the scope of a target ends its wait or its tenure. */
  readonly #targets = new Map<string | null, PodTarget & { readonly scope: Scope }>();
  #listener = (): void => {};

  /** The mounts of `earlier`, the machine's last process, are dead. */
  constructor(node: AssembledNode, scope: Scope, earlier: readonly PodTarget[]) {
    this.#node = node;
    this.#scope = scope;
    for (const target of earlier.filter(({ state }) => state !== 'waiting'))
      this.#targets.set(target.podUid, { ...target, state: 'dead', scope: scope.child() });
  }

  list(): readonly PodTarget[] {
    return [...this.#targets.values()];
  }

  stateOf(podUid: string): PodTarget['state'] | undefined {
    return this.#targets.get(podUid)?.state;
  }

  onChange(listener: () => void): void {
    this.#listener = listener;
  }

  cancel(podUid: string): void {
    if (this.stateOf(podUid) === 'waiting') this.unpublish(podUid);
  }

  revoke(podUid: string): void {
    const target = this.#targets.get(podUid);
    if (target?.state !== 'live') return;
    target.scope.stop();
    this.#targets.set(podUid, { ...target, state: 'dead' });
    this.#listener();
  }

  /** Resolves when the target has died or is gone. */
  async publish(podUid: string, volume: string): Promise<void> {
    const scope = this.#scope.child();
    const become = (state: PodTarget['state']): void => {
      if (scope.isStopped) return;
      this.#targets.set(podUid, { path: podUid, podUid, volume, state, scope });
      this.#listener();
    };
    become('waiting');
    const { volumes } = await this.#node.application.share();
    const attaching = volumes.attachments.attach(volume, { wait: true, signal: scope.signal });
    const attachment = await attaching.catch(scope.tolerate(isOperational));
    if (attachment === null) return this.cancel(podUid);
    scope.onStop(() => void attachment.release());
    become('live');
    await whenAborted(attachment.over);
    become('dead');
  }

  unpublish(podUid: string | null): void {
    this.#targets.get(podUid)?.scope.stop();
    this.#targets.delete(podUid);
    this.#listener();
  }
}
