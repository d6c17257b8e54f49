/** Assembles the services of CSI on this node's mounts. */

import type { NodeId } from '../../../base/pure/ids.ts';
import type { Scope } from '../../../base/system/scope.ts';
import { EngineFolders } from '../../attach/engine-folders.ts';
import type { LocalMounts } from '../../attach/local-mounts.ts';
import { machineCores } from '../../attach/machine-cores.ts';
import { findMountSetup, mayBind } from '../../mount/mount-setup.ts';
import { type ClusterVolumes, controllerService } from './controller-service.ts';
import { IDENTITY_SERVICE } from './identity-service.ts';
import { KubeletFolder } from './kubelet-folder.ts';
import { nodeService } from './node-service.ts';
import type { PodTargets } from './pod-targets.ts';
import { Registration } from './registration.ts';
import { serveAtSocket } from './socket.ts';
import { obstacleIn, surroundingsOf } from './start-checks.ts';
import { targetFoldersIn } from './target-folders.ts';
import { Targets } from './targets.ts';

/** What the services work with. They answer until `scope` stops. */
export interface CsiHost {
  readonly id: NodeId;
  readonly kubeletDirectory: string;
  readonly mounts: LocalMounts;
  readonly volumes: ClusterVolumes;
  readonly scope: Scope;
}

/** What failover reads. */
export interface CsiServer {
  readonly targets: PodTargets;
  readonly isRegistered: () => boolean;
}

/**
 * Serves CSI at once, so that kubelet can remove pods while the cluster has no majority.
 *
 * @throws with a remedy if the node's pod or machine lacks something
 */
export async function startCsiServer(host: CsiHost): Promise<CsiServer> {
  const { id, scope } = host;
  const kubelet = new KubeletFolder(host.kubeletDirectory);
  const obstacle = obstacleIn(surroundingsOf(kubelet));
  if (obstacle !== null) throw new Error(obstacle);
  if (!mayBind(await findMountSetup(null)))
    throw new Error('the node may not mount for other processes. Set privileged: true');
  const folders = new EngineFolders(host.mounts, kubelet.mounts);
  await folders.prepare(scope.logger);
  const request = { caller: process.pid, wait: true, hasOwnHostName: true };
  const targets = new Targets({
    scope,
    cores: machineCores(),
    folders: targetFoldersIn(kubelet.pods),
    acquire: (volume, wait) => folders.acquire(volume, { ...request, ...wait }),
  });
  const services = [
    IDENTITY_SERVICE,
    controllerService(host.volumes, scope.signal),
    nodeService({ id, clock: scope.clock, kubelet, targets }),
  ];
  await serveAtSocket(kubelet.csiSocket, services, scope);
  const registration = new Registration(kubelet, scope);
  return { targets, isRegistered: () => registration.isRegistered };
}
