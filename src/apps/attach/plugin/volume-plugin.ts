/** `--volume-plugin`: connects the calls of Docker and Podman to this node's mounts. */

import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';

import { messageOf, QuorliteError } from '../../../base/pure/errors.ts';
import { isExternal, isTransient } from '../../../base/system/failures.ts';
import { Scope } from '../../../base/system/scope.ts';
import { retry, whenAborted, within } from '../../../base/system/waiting.ts';
import type { Application } from '../../../cluster/application/application.ts';
import { VolumeInUse } from '../../../cluster/volume/attach/refusals.ts';
import type { LocalMounts } from '../local-mounts.ts';
import type { Lease } from '../shared-mount.ts';
import { watchBinds } from './bind-watch.ts';
import { EngineMounts } from './engine-mounts.ts';
import { listenAsPlugin } from './plugin-server.ts';
import { VolumeDriver } from './volume-driver.ts';

/** The node that serves the plugin. */
export interface PluginHost {
  readonly socket: string;
  readonly application: Application;
  readonly mounts: LocalMounts;
  /** Stops when the node is to stop. */
  readonly scope: Scope;
}

/** A plugin that is being served. */
export interface VolumePlugin {
  /** Resolves when its socket is gone. */
  readonly closed: Promise<void>;
}

/**
 * How long `Mount` tries while the cluster is not ready. Docker never repeats a failed start, but
 * its own start waits for those of its containers.
 */
const MOUNT_MS = 45_000;
const MOUNT_PAUSES = { pauseMs: 100, pauseMsMax: 1000 };

/** How long a stopping node waits for `Unmount` after its containers have ended. */
const LAST_CALLS_MS = 3000;

/**
 * Serves the plugin. After the host's scope has stopped, it still takes the `Unmount` of each
 * container that ends: Podman never asks for a volume again whose `Unmount` has failed.
 *
 * @throws {QuorliteError} `configuration` if the socket cannot be made, which stops that scope
 */
export async function startVolumePlugin(host: PluginHost): Promise<VolumePlugin> {
  const { socket, application, mounts } = host;
  const scope = new Scope(host.scope);
  const engines = new EngineMounts({
    scope,
    watchBinds,
    acquire: (volume, signal) => acquire(host, volume, signal),
  });
  const driver = new VolumeDriver({
    clock: scope.clock,
    volumes: async () => (await application.share()).volumes.management,
    mounts: {
      pathOf: (volume) => engines.pathOf(volume),
      mount: (volume, id, signal) =>
        engines.mount(volume, id, AbortSignal.any([signal, host.scope.signal])),
      unmount: async (volume, id) => {
        // Docker restarts a container after this answer. A refusal would then be final, but it
        // waits for a socket that is missing. A command such as Compose must not be held up.
        const isHeld = host.scope.isStopped && !mounts.hasCommand(volume);
        await engines.unmount(volume, id);
        if (isHeld) await whenAborted(scope.signal);
      },
    },
  });
  try {
    const server = await listenAsPlugin(socket, scope, (call) => driver.answer(call));
    scope.onStop(() => server.close());
    await prepareFolders(host);
  } catch (cause) {
    scope.stop();
    host.scope.stop();
    const text = `Cannot serve --volume-plugin ${socket}: ${messageOf(cause)}`;
    throw new QuorliteError('configuration', text, { cause });
  }
  const closed = whenAborted(host.scope.signal).then(async () => {
    await mounts.idle();
    await within(scope.clock, LAST_CALLS_MS, engines.unmounted());
    scope.stop();
  });
  return { closed };
}

/**
 * Returns the parent of the mounts. It is beside the socket, but not in /run/docker, which people
 * delete to repair Docker.
 */
export function mountParentOf(socket: string): string {
  const { dir, name } = path.parse(path.resolve(socket));
  return path.join(dir.replace(/^(?:\/var)?\/run\/docker(?:\/.*|$)/, '/run'), `${name}-mounts`);
}

/** Also deletes the folders that a killed node has left. */
async function prepareFolders({ socket, mounts, scope }: PluginHost): Promise<void> {
  const parent = mountParentOf(socket);
  fs.mkdirSync(parent, { recursive: true, mode: 0o700 });
  for (const name of fs.readdirSync(parent))
    await mounts.discard(path.join(parent, name)).catch(scope.tolerate(isExternal));
}

/** Each lease has a new folder, so an engine that remembers an earlier one finds nothing there. */
function acquire(host: PluginHost, volume: string, signal: AbortSignal): Promise<Lease> {
  const { socket, mounts, scope } = host;
  const { clock } = scope;
  const directory = path.join(mountParentOf(socket), `${volume}.${randomBytes(4).toString('hex')}`);
  const when = (error: unknown): boolean =>
    isTransient(error) && !(error instanceof VolumeInUse) && !scope.isStopped;
  // The engine has the mounts of the machine's first process.
  const request = {
    directory,
    user: 'engine',
    caller: 1,
    wait: false,
    force: false,
    signal,
  } as const;
  return retry({ ...MOUNT_PAUSES, clock, signal, when, deadline: clock.now() + MOUNT_MS }, () =>
    mounts.acquire(volume, request),
  );
}
