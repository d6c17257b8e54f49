import { createServer } from 'node:net';

import type { MountCommands } from '../application/mount-commands/mount-commands.ts';
import { answerMountClient } from '../application/mount-commands/mount-server.ts';
import { isOutOfRoom } from '../base/disk/out-of-room.ts';
import { messageOf } from '../base/pure/errors.ts';
import { abortable } from '../base/system/abortable.ts';
import { isExternal } from '../base/system/failures.ts';
import { loadOptional } from '../base/system/package-files.ts';
import { Scope } from '../base/system/scope.ts';
import { listenLocally } from '../process/local-socket.ts';
import { attachedPrefixOf } from '../process/mark.ts';
import type { LocalMounts } from '../volume/attach/local-mounts.ts';
import type { VolumePlugin } from '../volume/attach/plugin/volume-plugin.ts';
import { MOUNT_USES_MAX, mountSocketIn } from '../volume/attach/protocol.ts';
import type { CsiDriver } from '../volume/kubernetes/driver.ts';
import { foldersOf } from '../volume/mount/mounts.ts';
import type { AssembledNode } from './assemble.ts';
import { listenAddressesOf, type NodeSettings } from './node-settings.ts';

/** The pauses between the attempts to make the socket on a disk without an inode. */
const SOCKET_PAUSES = { pauseMs: 100, pauseMsMax: 1000 };

/** A node's attached volumes. Disposal resolves when their users have ended, and they are free. */
export interface MountService extends AsyncDisposable {
  /** Loads their code at the first call. Rejects once the node is stopping. */
  readonly mounts: () => Promise<LocalMounts>;
}

/**
 * Listens for `volume mount`, for engines and for kubelet. The users of volumes begin to end with
 * `signal`. Pods move away first, while their volumes are still mounted.
 */
export async function startMounts(
  node: AssembledNode,
  settings: NodeSettings,
  signal: AbortSignal,
): Promise<MountService> {
  const { application, clock } = node;
  const { directory, logger, ownFiles = [], logsFileCalls = false } = settings;
  const { volumePlugin: socket, csi } = settings;
  if (csi !== undefined) application.kubernetes.unready = 'the CSI driver is starting';
  const scope = new Scope({ clock, logger });
  const prefix = attachedPrefixOf(directory);
  // A user with a proxy may join any mount, so each counts what answers must wait for.
  const calls = { holdsAnswers: true, isGated: false, logsCalls: logsFileCalls };
  let loaded: Promise<LocalMounts> | null = null;
  const load = async (): Promise<LocalMounts> => {
    const { LocalMounts } = await import('../volume/attach/local-mounts.ts');
    return await LocalMounts.open({ application, directory, ownFiles, calls, prefix, scope });
  };
  const mounts = (): Promise<LocalMounts> => abortable(() => (loaded ??= load()), scope.signal);
  let loadedCommands: Promise<MountCommands> | null = null;
  const commands = (): Promise<MountCommands> =>
    (loadedCommands ??= loadCommands(application, settings, scope));
  await listenForCommands(directory, { mounts, commands, application }, scope);
  let driver: CsiDriver | null = null;
  let stopped: Promise<void> | null = null;
  const stopUsers = async (): Promise<void> => {
    if (driver !== null) await driver.evacuate();
    scope.stop();
  };
  signal.addEventListener('abort', () => void (stopped ??= stopUsers()));
  // A node that was killed has left dead mounts.
  if (foldersOf(prefix).length > 0) void mounts().catch(scope.tolerate(isExternal));
  let plugin: VolumePlugin | null = null;
  if (socket !== undefined) {
    const { startVolumePlugin } = await import('../volume/attach/plugin/volume-plugin.ts');
    plugin = await startVolumePlugin({
      socket,
      application,
      scope,
      mounts: await (loaded ??= load()),
    });
  }
  if (csi !== undefined)
    try {
      const imported = import('../volume/kubernetes/driver.ts');
      const { startCsiDriver } = await loadOptional('use --csi', imported);
      const host = { id: node.id, databases: node.databases, application, clock, logger };
      driver = await startCsiDriver({ ...host, ...csi, mounts: await (loaded ??= load()) });
    } catch (error) {
      scope.stop();
      throw error;
    }
  return {
    mounts,
    async [Symbol.asyncDispose](): Promise<void> {
      await (stopped ??= stopUsers());
      await (await loaded)?.idle();
      driver?.close();
      await (await loadedCommands)?.close();
      await plugin?.closed;
    },
  };
}

async function listenForCommands(
  directory: string,
  services: Parameters<typeof answerMountClient>[1],
  scope: Scope,
): Promise<void> {
  const { logger, signal } = scope;
  const server = createServer((client) => scope.spawn(answerMountClient(client, services, signal)));
  server.maxConnections = MOUNT_USES_MAX;
  const warn = (error: unknown): void =>
    logger.warn?.('quorlite volume mount may not work on this node', { reason: messageOf(error) });
  const listen = (): Promise<void> => listenLocally(server, mountSocketIn(directory));
  if (process.platform === 'linux')
    await listen().catch((error: unknown) => {
      warn(error);
      if (isOutOfRoom(error)) scope.spawn(scope.retry(SOCKET_PAUSES, isOutOfRoom, listen));
    });
  server.on('error', warn);
  scope.onStop(() => server.close());
}

async function loadCommands(
  application: AssembledNode['application'],
  settings: NodeSettings,
  scope: Scope,
): Promise<MountCommands> {
  const { MountCommands } = await import('../application/mount-commands/mount-commands.ts');
  const { listenForBalancers } = await import('../server/admin/active-listener.ts');
  const { parts, exchange, volumes } = await application.whenEntered();
  return new MountCommands({
    parts,
    scope,
    exchange,
    service: volumes,
    peerAddress: settings.peerAddress ?? parts.node.host.self.peerAddress,
    ownAddresses: listenAddressesOf(settings),
    listenForBalancers,
  });
}
