import { setTimeout } from 'node:timers/promises';

import { Scope } from '../../../base/system/scope.ts';
import { SYSTEM_CLOCK } from '../../../base/system/system.ts';
import type { KubernetesApi } from '../../../volume/kubernetes/api/port.ts';
import { EXCLUDED_LABEL, READY_LABEL } from '../../../volume/kubernetes/names.ts';
import { createLogger } from '../../logger.ts';
import { CONFIG_DIRECTORY, STATE_DIRECTORY } from '../../machine/installed.ts';
import { hostOf } from '../layout.ts';
import { POD_FILES } from './pod-files.ts';
import { instanceIn, isListed, podError, type PodMachine, setUpPod } from './pod-setup.ts';

const FOLDERS = { manifest: POD_FILES, config: CONFIG_DIRECTORY, state: STATE_DIRECTORY };

/** Kubernetes deletes the pod of an excluded machine within seconds. */
const DELETION_MS = 60_000;

/** `quorlite init-pod`: resolves only if the pod is to start a node. */
export async function initPod(name: string, address: string): Promise<void> {
  const instance = instanceIn(FOLDERS);
  const machine = { name, address: hostOf(address) };
  if (isListed(machine, FOLDERS)) return setUpPod(machine, FOLDERS);
  const logger = createLogger({ level: 'info', format: 'auto' });
  using scope = new Scope({ clock: SYSTEM_CLOCK, logger });
  const { connectInCluster } = await import('../../../volume/kubernetes/api/in-cluster.ts');
  const api = connectInCluster({ scope, nodeName: name });
  if (api === null) throw podError(`the manifest lacks ${address}, and the pod a service account`);
  await excludeMachine(api, machine, instance);
  await setTimeout(DELETION_MS);
  throw podError(`the manifest lacks ${address}, but ${EXCLUDED_LABEL} has not removed this pod`);
}

/** A DaemonSet cannot select machines by address, but it avoids those with this label. */
async function excludeMachine(
  api: KubernetesApi,
  { name, address }: PodMachine,
  instance: string,
): Promise<void> {
  const reason =
    `quorlite's manifest lacks the address ${address}, so this machine has no volumes. ` +
    'To change that, see quorlite init --add';
  console.error(reason);
  const labels = { [EXCLUDED_LABEL]: instance, [READY_LABEL]: null };
  await api.patch('Node', { name }, { metadata: { labels } });
}
