/** `--csi`: serves kubelet, and with a service account also the claims and the failover of pods. */

import { messageOf, QuorliteError } from '../../base/pure/errors.ts';
import type { NodeId } from '../../base/pure/ids.ts';
import { type ProblemList, problemsOf } from '../../base/pure/problems/list.ts';
import { driverProblem } from '../../base/pure/problems/views.ts';
import { abortable } from '../../base/system/abortable.ts';
import { isOperational } from '../../base/system/failures.ts';
import { Scope, type ScopePorts } from '../../base/system/scope.ts';
import { CGROUP_RISK } from '../../process/watchdog-cgroup.ts';
import type { LocalMounts, VolumeSource } from '../attach/local-mounts.ts';
import { connectInCluster } from './api/in-cluster.ts';
import { tryLeavingCgroup } from './cgroup-trial.ts';
import { startClaims } from './claims/controller.ts';
import type { ClusterVolumes } from './csi/controller-service.ts';
import { startCsiServer } from './csi/server.ts';
import { type FailoverOptions, startFailover } from './failover/failover.ts';
import { Provisioning } from './provisioning.ts';

/** The node that is the driver. */
export interface CsiDriverHost
  extends ScopePorts, Pick<FailoverOptions, 'databases' | 'movesPods'> {
  readonly id: NodeId;
  readonly kubeletDirectory: string;
  readonly application: VolumeSource & FailoverOptions['application'];
  readonly mounts: LocalMounts;
}

/** To stop it, await `evacuate`, end the node's mounts, and then call `close`. */
export interface CsiDriver {
  /** Moves the pods away, and waits for kubelet's last calls. It never rejects. */
  readonly evacuate: () => Promise<void>;
  readonly close: () => void;
}

const NO_SERVICE_ACCOUNT =
  'the node has no service account, so it neither serves claims nor moves pods';

/** @throws {QuorliteError} `configuration` if pods would not be safe on this machine */
export async function startCsiDriver(host: CsiDriverHost): Promise<CsiDriver> {
  const { id, application } = host;
  const problems = problemsOf(host.logger);
  const scope = new Scope(host);
  const close = (): void => scope.stop();
  const volumes = clusterVolumesOf(application, scope.signal);
  const server = await startCsiServer({ ...host, volumes, scope }).catch((cause: unknown) => {
    close();
    throw new QuorliteError('configuration', `Cannot use --csi: ${messageOf(cause)}`, { cause });
  });
  await reportCgroup(problems);
  const api = connectInCluster({ scope, nodeName: id });
  if (api === null) {
    application.kubernetes.unready = null;
    problems.raise(driverProblem('csi-setup', NO_SERVICE_ACCOUNT));
    return { evacuate: () => Promise.resolve(), close };
  }
  const podUid = process.env['POD_UID'] ?? null;
  const { evacuate, isChosen } = startFailover({ ...host, ...server, api, podUid, scope });
  void volumes()
    .then((ports) => startClaims({ ...ports, api, scope, isServing: isChosen }))
    .catch(scope.tolerate(isOperational));
  return { evacuate, close };
}

function clusterVolumesOf(application: VolumeSource, signal: AbortSignal): ClusterVolumes {
  let provisioning: Provisioning | null = null;
  return async () => {
    const { volumes } = await abortable(() => application.share(), signal);
    provisioning ??= new Provisioning(volumes.management);
    return { management: volumes.management, provisioning };
  };
}

/** A runtime kills the whole cgroup of a container whose first process has ended. */
async function reportCgroup(problems: ProblemList): Promise<void> {
  const reason = await tryLeavingCgroup().catch(messageOf);
  if (reason !== null) problems.raise(driverProblem('csi-cgroup', `${reason}. ${CGROUP_RISK}`));
}
