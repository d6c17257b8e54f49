/**
 * Counts the `Mount` and `Unmount` calls of container engines, and holds one use for each volume.
 *
 * An id can be mounted several times: `docker cp` repeats that of the running container. And an
 * engine that crashes never sends `Unmount`, so a volume without a container is released too.
 */

import type { Scope } from '../../../base/system/scope.ts';
import { SerialByKey } from '../../../base/system/serial.ts';
import { whenAborted } from '../../../base/system/waiting.ts';
import type { EngineMountUse } from '../engine-folders.ts';

/** What `EngineMounts` works with. */
export interface EngineMountPorts {
  readonly scope: Scope;
  readonly acquire: (volume: string, signal: AbortSignal) => Promise<EngineMountUse>;
  readonly watchBinds: (folder: string) => () => Promise<boolean>;
}

/** The pause between two searches for the containers of a volume. */
const SEARCH_MS = 5000;

/**
 * How long a volume stays without a container. Before a container was seen, the engine itself may
 * be copying files.
 */
const UNUSED_MS_MAX = { beforeContainer: 15 * 60_000, afterContainer: 15_000 };

interface EngineMount {
  readonly mountUse: EngineMountUse;
  /** The id of each `Mount` that has had no `Unmount`. */
  readonly ids: string[];
  /** Stops when the engine no longer needs the mount. */
  readonly scope: Scope;
  /** The time left until the volume counts as forgotten. */
  unusedMsLeft: number;
}

/** The volumes that the engines of this machine use. */
export class EngineMounts {
  readonly #ports: EngineMountPorts;
  readonly #mounts = new Map<string, EngineMount>();
  readonly #turns = new SerialByKey<string>();

  constructor(ports: EngineMountPorts) {
    this.#ports = ports;
  }

  /** Returns the folder of a volume, or null if it is not mounted for an engine. */
  pathOf(volume: string): string | null {
    return this.#live(volume)?.mountUse.path ?? null;
  }

  /** Resolves with the folder. A call that `signal` ends leaves nothing mounted for itself. */
  mount(volume: string, id: string, signal: AbortSignal): Promise<string> {
    return this.#turns.run(volume, async () => {
      signal.throwIfAborted();
      const mount = this.#live(volume) ?? (await this.#acquire(volume, signal));
      mount.ids.push(id);
      mount.unusedMsLeft = UNUSED_MS_MAX.beforeContainer;
      if (signal.aborted) await this.unmount(volume, id);
      signal.throwIfAborted();
      return mount.mountUse.path;
    });
  }

  /** Ignores an unknown id, which comes from before a restart of the node or a lost tenure. */
  async unmount(volume: string, id: string): Promise<void> {
    const mount = this.#mounts.get(volume);
    if (mount?.ids.includes(id) !== true) return;
    mount.ids.splice(mount.ids.indexOf(id), 1);
    if (mount.ids.length === 0) await this.#release(volume);
  }

  /** Resolves when each `Mount` so far has had its `Unmount`. */
  async unmounted(): Promise<void> {
    await Promise.all(this.#mounts.values().map(({ scope }) => whenAborted(scope.signal)));
  }

  #live(volume: string): EngineMount | null {
    const mount = this.#mounts.get(volume);
    return mount === undefined || mount.mountUse.ended.aborted ? null : mount;
  }

  async #acquire(volume: string, signal: AbortSignal): Promise<EngineMount> {
    await this.#release(volume);
    const mountUse = await this.#ports.acquire(volume, signal);
    const scope = this.#ports.scope.child();
    const mount = { mountUse, ids: [], scope, unusedMsLeft: UNUSED_MS_MAX.beforeContainer };
    this.#mounts.set(volume, mount);
    this.#releaseWhenForgotten(volume, mount).catch(scope.tolerate());
    return mount;
  }

  async #release(volume: string): Promise<void> {
    const mount = this.#mounts.get(volume);
    this.#mounts.delete(volume);
    mount?.scope.stop();
    await mount?.mountUse.release();
  }

  async #releaseWhenForgotten(volume: string, mount: EngineMount): Promise<void> {
    const { scope, mountUse } = mount;
    const isBound = this.#ports.watchBinds(mountUse.path);
    while (mount.unusedMsLeft > 0) {
      await scope.sleep(SEARCH_MS);
      scope.signal.throwIfAborted();
      if (await isBound()) mount.unusedMsLeft = UNUSED_MS_MAX.afterContainer;
      else mount.unusedMsLeft -= SEARCH_MS;
    }
    scope.signal.throwIfAborted();
    scope.logger.warn?.(
      'Releasing a volume without containers, which the engine has not unmounted',
      {
        volume,
      },
    );
    await this.#release(volume);
  }
}
