import fs from 'node:fs';
import path from 'node:path';

import { messageOf } from '../../../base/pure/errors.ts';
import { Undo } from '../../../base/pure/undo.ts';
import { Scope } from '../../../base/system/scope.ts';
import { SYSTEM_CLOCK } from '../../../base/system/system.ts';
import { within } from '../../../base/system/waiting.ts';
import { connectInCluster } from '../../../volume/kubernetes/api/in-cluster.ts';
import type { KubeNode } from '../../../volume/kubernetes/api/objects.ts';
import { isKubernetesError, type KubernetesApi } from '../../../volume/kubernetes/api/port.ts';
import { DRIVER, EXCLUDED_LABEL, READY_LABEL } from '../../../volume/kubernetes/names.ts';
import { createLogger } from '../../logger.ts';
import { CONFIG_DIRECTORY, STATE_DIRECTORY } from '../../machine/installed.ts';
import { nodeId } from '../../options/value.ts';
import { hostOf } from '../layout.ts';
import { isMemberDisk, markDisk, noteRestoreDuty, type RestoreDuty } from './pod-disk.ts';
import { POD_FILES } from './pod-files.ts';
import {
  firstStartOf,
  memberStartOf,
  type NodeStart,
  otherMachinesOf,
  type PodMachine,
} from './pod-peers.ts';
import { presenceAt, showPresence } from './pod-probes.ts';
import { type PodFolders, setUpPod } from './pod-setup.ts';
import {
  archiveToRestore,
  isListed,
  podError,
  type PodSource,
  readPodSource,
} from './pod-source.ts';

const FOLDERS = { manifest: POD_FILES, config: CONFIG_DIRECTORY, state: STATE_DIRECTORY };

/** Kubernetes deletes the pod of an excluded machine within seconds. */
const DELETION_MS = 60_000;

/** The pause between two looks at the other machines. */
const LOOK_MS = 2000;

/** A member waits this long for the addresses of the others, which it seldom needs. */
const MEMBER_WAIT_MS = 5000;

/** What a pod works with. */
export interface PodParts {
  readonly machine: PodMachine;
  readonly folders: PodFolders;
  readonly api: Pick<KubernetesApi, 'list' | 'patch'>;
  readonly scope: Scope;
}

/** `quorlite init-pod`: resolves only if the pod is to start a node. */
export async function initPod(name: string, address: string): Promise<void> {
  const source = readPodSource(FOLDERS.manifest);
  const logger = createLogger({ level: 'info', format: 'auto' });
  using scope = new Scope({ clock: SYSTEM_CLOCK, logger });
  const api = connectInCluster({ scope, nodeName: name });
  if (api === null) throw podError('it has no service account. Keep that of the DaemonSet');
  const machine = { name, address: hostOf(address) };
  if ((await preparePod(source, { machine, folders: FOLDERS, api, scope })) === 'ready') return;
  await scope.sleep(DELETION_MS);
  throw podError(`the manifest lacks ${address}, but ${EXCLUDED_LABEL} has not removed this pod`);
}

/**
 * Writes the node's configuration, or excludes the machine. On a machine without data, it waits
 * until there is a cluster to join, or until all founders are there.
 *
 * @throws {QuorliteError} `configuration`
 */
export async function preparePod(
  source: PodSource,
  parts: PodParts,
): Promise<'ready' | 'excluded'> {
  const { machine, folders } = parts;
  const { machines, instance } = source;
  const isMember = isMemberDisk(folders.state, instance);
  const isKnown = isListed(source, machine);
  try {
    if (machines.kind === 'listed' && !isKnown && !isMember) {
      await excludeMachine(parts, instance);
      return 'excluded';
    }
    checkName(machine.name);
    markDisk(folders.state, instance);
    const start = isMember
      ? memberStartOf(machines, machine, isKnown ? [] : await nodesIfAvailable(parts))
      : await awaitFirstStart(source, parts);
    setUpPod({ machine, source, start }, folders);
    return 'ready';
  } catch (error) {
    if (!isKubernetesError(error)) throw error;
    throw podError(`a machine without data needs Kubernetes' API. ${error.message}`);
  }
}

/** A DaemonSet cannot select machines by address, but it avoids those with this label. */
async function excludeMachine({ api, machine, scope }: PodParts, instance: string): Promise<void> {
  scope.logger.warn?.(
    `quorlite's manifest lacks the address ${machine.address}, so this machine has no volumes. ` +
      'To change that, see quorlite init --add',
  );
  const labels = { [EXCLUDED_LABEL]: instance, [READY_LABEL]: null };
  await api.patch('Node', { name: machine.name }, { metadata: { labels } });
}

function checkName(name: string): void {
  try {
    nodeId().parse(name);
  } catch (error) {
    throw podError(
      `the machine's name ${name} becomes the node's id, but ${messageOf(error)}. ` +
        "Shorten the name with the kubelet's --hostname-override",
    );
  }
}

/** Replication does not need the API, so a member starts without it. */
async function nodesIfAvailable({ api, scope }: PodParts): Promise<readonly KubeNode[]> {
  const listed = api.list('Node', {}).catch(scope.tolerate(isKubernetesError));
  return (await within(scope.clock, MEMBER_WAIT_MS, listed)) ?? [];
}

async function awaitFirstStart(source: PodSource, parts: PodParts): Promise<NodeStart> {
  const { machine, folders, api, scope } = parts;
  const ca = fs.readFileSync(path.join(folders.manifest, 'ca.crt'), 'utf8');
  await using held = new Undo();
  let reason: string | null = null;
  for (; ; await scope.sleep(LOOK_MS)) {
    scope.signal.throwIfAborted();
    const others = otherMachinesOf(source.machines, machine, await api.list('Node', {}));
    const probes = [...others.chosen, ...others.former].map(
      async (address) => [address, await presenceAt(address, source, ca)] as const,
    );
    const start = firstStartOf(source.machines, others, new Map(await Promise.all(probes)));
    if (start.kind !== 'wait') {
      const restores = start.kind === 'found' && archiveToRestore(source) !== null;
      noteRestoreDuty(folders.state, restores ? await founderDutyOf(parts) : 'none');
      return start;
    }
    if (reason === null)
      held.use(await showPresence({ host: machine.address, port: source.peerPort }));
    if (reason !== start.reason) scope.logger.info?.(`Waiting for a cluster: ${start.reason}`);
    reason = start.reason;
  }
}

/** If Kubernetes has volumes of quorlite, an archive without content is not the right one. */
async function founderDutyOf({ api }: PodParts): Promise<RestoreDuty> {
  const volumes = await api.list('PersistentVolume', {});
  return volumes.some(({ spec }) => spec.csi?.driver === DRIVER) ? 'required' : 'optional';
}
