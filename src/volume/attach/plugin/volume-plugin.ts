/** `--volume-plugin`: connects the calls of Docker and Podman to this node's mounts. */

import path from 'node:path';

import { messageOf, QuorliteError } from '../../../base/pure/errors.ts';
import { isTransient } from '../../../base/system/failures.ts';
import { Scope } from '../../../base/system/scope.ts';
import { retry, whenAborted, within } from '../../../base/system/waiting.ts';
import { VolumeInUse } from '../../service/tenures/refusals.ts';
import { EngineFolders } from '../engine-folders.ts';
import type { LocalMounts, VolumeSource } from '../local-mounts.ts';
import { watchBinds } from './bind-watch.ts';
import { DockerApi } from './docker-api.ts';
import { EngineMounts } from './engine-mounts.ts';
import { FailedStarts } from './failed-starts.ts';
import { listenAsPlugin } from './plugin-server.ts';
import { VolumeDriver } from './volume-driver.ts';

/** The node that serves the plugin. */
export interface PluginHost {
  readonly socket: string;
  readonly application: VolumeSource;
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

/**
 * How long `Mount` waits for a holder that lives. Swarm mounts the volume for a new task while the
 * old one has 10 s to stop, and pauses an update whose task has failed.
 */
const HOLDER_MS = 15_000;

const MOUNT_PAUSES = { pauseMs: 250, pauseMsMax: 1000 };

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
  const folders = new EngineFolders(mounts, mountParentOf(socket));
  const engines = new EngineMounts({
    scope,
    watchBinds,
    // The engine has the mounts of the machine's first process.
    acquire: (volume, signal) => folders.acquire(volume, { caller: 1, wait: false, signal }),
  });
  const driver = new VolumeDriver({
    clock: scope.clock,
    volumes: async () => (await application.share()).volumes.management,
    mounts: {
      pathOf: (volume) => engines.pathOf(volume),
      mount: (volume, id, caller) =>
        insistOnMount(host.scope, caller, (signal) => engines.mount(volume, id, signal)),
      unmount: async (volume, id) => {
        // Docker restarts a container after this answer. A refusal would then be final, but it
        // waits for a socket that is missing. A command such as Compose must not be held up.
        const isHeld = host.scope.isStopped && !mounts.hasCommand(volume);
        await engines.unmount(volume, id);
        if (isHeld) await whenAborted(scope.signal);
      },
    },
  });
  const failedStarts = failedStartsOf(host);
  try {
    const server = await listenAsPlugin(socket, scope, (call) =>
      driver.answer(call).catch((error: unknown) => {
        if (call.path === '/VolumeDriver.Mount') failedStarts?.look();
        throw error;
      }),
    );
    scope.onStop(() => server.close());
    await folders.prepare(scope.logger);
  } catch (cause) {
    scope.stop();
    host.scope.stop();
    const text = `Cannot serve --volume-plugin ${socket}: ${messageOf(cause)}`;
    throw new QuorliteError('configuration', text, { cause });
  }
  failedStarts?.look();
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

/** Returns null if Docker does not look for plugins at the socket. */
function failedStartsOf({ socket, scope, application }: PluginHost): FailedStarts | null {
  const docker = DockerApi.ofPlugin(socket, scope.signal);
  const findVolume = async (volume: string): Promise<unknown> =>
    await (await application.share()).volumes.management.find(volume);
  return docker && new FailedStarts({ scope, docker, findVolume });
}

/** Repeats `mount` while the cluster is not ready, or the holder may be about to let go. */
function insistOnMount(
  scope: Scope,
  caller: AbortSignal,
  mount: (signal: AbortSignal) => Promise<string>,
): Promise<string> {
  const { clock } = scope;
  const beganMs = clock.now();
  const signal = AbortSignal.any([caller, scope.signal]);
  const when = (error: unknown): boolean =>
    error instanceof VolumeInUse ? clock.now() < beganMs + HOLDER_MS : isTransient(error);
  return retry({ ...MOUNT_PAUSES, clock, signal, when, deadline: beganMs + MOUNT_MS }, () =>
    mount(signal),
  );
}
