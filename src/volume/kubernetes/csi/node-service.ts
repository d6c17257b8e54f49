/** CSI's Node service, which kubelet calls. Targets share their mount without any staging. */

import { must } from '../../../base/pure/assert.ts';
import type { Clock } from '../../../base/pure/clock.ts';
import { messageOf } from '../../../base/pure/errors.ts';
import type { NodeId } from '../../../base/pure/ids.ts';
import { withTimeout } from '../../../base/system/waiting.ts';
import { isVolumeName } from '../../core/volume-name.ts';
import { runSystemProgram } from '../../mount/mounts.ts';
import { CsiError } from './errors.ts';
import type { KubeletFolder } from './kubelet-folder.ts';
import {
  accessOf,
  checkRequired,
  CSI_PROTO,
  unknownVolume,
  unsupported,
  type VolumeCapability,
} from './requests.ts';
import type { CsiService } from './socket.ts';
import type { TargetRequest, Targets } from './targets.ts';

/** What the service works with. */
export interface NodeServiceParts {
  readonly id: NodeId;
  readonly clock: Clock;
  readonly kubelet: KubeletFolder;
  readonly targets: Targets;
}

interface TargetMessage {
  readonly volume_id: string;
  readonly target_path: string;
}

interface PublishMessage extends TargetMessage {
  readonly volume_capability: VolumeCapability | null;
  readonly readonly: boolean;
  readonly volume_context: Readonly<Record<string, string>>;
}

/** Without VOLUME_MOUNT_GROUP, kubelet would change every file at every mount. */
const FEATURES = [
  'GET_VOLUME_STATS',
  'VOLUME_CONDITION',
  'SINGLE_NODE_MULTI_WRITER',
  'VOLUME_MOUNT_GROUP',
];

/**
 * How long a call waits for a volume. kubelet doubles its pause after each refusal, so this
 * outlasts a pod's default 30 s to stop. But only a refusal tells the user what the pod waits for.
 */
const PUBLISH_MS = 45_000;

const USAGE_MS = 10_000;

/** Returns the service. */
export function nodeService(parts: NodeServiceParts): CsiService {
  const { id, kubelet, targets } = parts;
  return {
    file: CSI_PROTO,
    name: 'csi.v1.Node',
    methods: {
      // kubelet would turn a topology into labels, even while this node is not ready.
      NodeGetInfo: () => ({ node_id: id }),
      NodeGetCapabilities: () => ({ capabilities: FEATURES.map((type) => ({ rpc: { type } })) }),
      async NodePublishVolume(message: PublishMessage, remainingMs) {
        await targets.publish(requestOf(message, kubelet), Math.min(PUBLISH_MS, remainingMs / 2));
        return {};
      },
      async NodeUnpublishVolume(message: TargetMessage) {
        checkRequired(message, ['volume_id', 'target_path']);
        const path = kubelet.resolveTarget(message.target_path);
        if (path !== null) await targets.unpublish({ path, volume: message.volume_id });
        return {};
      },
      NodeGetVolumeStats: (message: TargetMessage) => statsOf(message, parts),
    },
  };
}

function requestOf(message: PublishMessage, kubelet: KubeletFolder): TargetRequest {
  checkRequired(message, ['volume_id', 'target_path', 'volume_capability']);
  const { volume_id: volume, target_path: given } = message;
  if (message.volume_context['csi.storage.k8s.io/ephemeral'] === 'true')
    throw unsupported('an inline volume would end with its pod. Use a PersistentVolumeClaim');
  const capability = must(message.volume_capability, () => 'No capability');
  const access = accessOf(capability, 'FAILED_PRECONDITION');
  if (!isVolumeName(volume)) throw unknownVolume(volume);
  const path = kubelet.resolveTarget(given);
  if (path === null)
    throw new CsiError(
      'INVALID_ARGUMENT',
      `${given} is not a pod's folder in ${kubelet.root}. Set quorlite's --kubelet-dir to ` +
        "kubelet's --root-dir",
    );
  return { ...access, path, volume, isReadOnly: access.isReadOnly || message.readonly };
}

async function statsOf(message: TargetMessage, parts: NodeServiceParts): Promise<object> {
  checkRequired(message, ['volume_id', 'target_path']);
  const { volume_id: volume, target_path: given } = message;
  const path = parts.kubelet.resolveTarget(given);
  const condition = path === null ? null : parts.targets.conditionOf({ path, volume });
  if (path === null || condition === null)
    throw new CsiError('NOT_FOUND', `the volume ${volume} is not mounted at ${given}`);
  if (condition.kind === 'dead') return abnormal(condition.message);
  try {
    const usage = await usageOf(path, parts.clock);
    return { usage, volume_condition: { abnormal: false, message: 'the volume is mounted' } };
  } catch (error) {
    return abnormal(`the volume does not answer: ${messageOf(error)}. See: quorlite status`);
  }
}

/** Returns what `df` shows in the pod. */
async function usageOf(folder: string, clock: Clock): Promise<object[]> {
  const output = await withTimeout({ clock, timeoutMs: USAGE_MS }, (signal) =>
    runSystemProgram(['stat', '-f', '-c', '%S %b %a %c %d', folder], signal),
  );
  const [blockBytes, blocks, freeBlocks, inodes, freeInodes] = output.split(' ');
  const bytesOf = (count: string | undefined): number => Number(count) * Number(blockBytes);
  return [
    { unit: 'BYTES', total: bytesOf(blocks), available: bytesOf(freeBlocks) },
    { unit: 'INODES', total: Number(inodes), available: Number(freeInodes) },
  ].map((usage) => ({ ...usage, used: usage.total - usage.available }));
}

function abnormal(message: string): object {
  return { volume_condition: { abnormal: true, message } };
}
