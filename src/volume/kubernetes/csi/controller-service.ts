/** CSI's Controller service, for other callers than Kubernetes. The node serves claims itself. */

import { createHash } from 'node:crypto';

import { messageOf } from '../../../base/pure/errors.ts';
import { isVolumeName } from '../../core/volume-name.ts';
import type { VolumeManagement } from '../../service/manage/management.ts';
import { limitFor, type Provisioning } from '../provisioning.ts';
import { CsiError } from './errors.ts';
import {
  accessOf,
  checkRequired,
  CSI_PROTO,
  unknownVolume,
  unsupported,
  type VolumeCapability,
} from './requests.ts';
import type { CsiService } from './socket.ts';

/** Resolves once the node has caught up with its cluster. */
export type ClusterVolumes = () => Promise<{
  readonly management: VolumeManagement;
  readonly provisioning: Provisioning;
}>;

interface VolumeMessage {
  readonly volume_id: string;
}

interface SizeMessage {
  /** A bound of 0 is none. */
  readonly capacity_range: Readonly<Record<'required_bytes' | 'limit_bytes', string>> | null;
}

interface CapabilitiesMessage {
  readonly volume_capabilities: readonly VolumeCapability[];
}

interface CreateMessage extends SizeMessage, CapabilitiesMessage {
  readonly name: string;
  readonly parameters: object;
  readonly mutable_parameters: object;
  readonly volume_content_source: { readonly volume: VolumeMessage | null } | null;
}

const FEATURES = [
  'CREATE_DELETE_VOLUME',
  'CLONE_VOLUME',
  'EXPAND_VOLUME',
  'SINGLE_NODE_MULTI_WRITER',
];

/** Returns the service. A clone outlasts its call, and ends only with `signal`. */
export function controllerService(volumes: ClusterVolumes, signal: AbortSignal): CsiService {
  return {
    file: CSI_PROTO,
    name: 'csi.v1.Controller',
    methods: {
      ControllerGetCapabilities: () => ({
        capabilities: FEATURES.map((type) => ({ rpc: { type } })),
      }),
      CreateVolume: (message: CreateMessage) => create(message, volumes, signal),
      async DeleteVolume(message: VolumeMessage) {
        checkRequired(message, ['volume_id']);
        const { provisioning } = await volumes();
        await provisioning.delete(message.volume_id);
        return {};
      },
      async ControllerExpandVolume(message: VolumeMessage & SizeMessage) {
        checkRequired(message, ['volume_id', 'capacity_range']);
        const { bytes } = sizesOf(message);
        if (bytes === null) throw new CsiError('INVALID_ARGUMENT', 'the request lacks a size');
        const { provisioning } = await volumes();
        const maxBytes = await provisioning.grow(message.volume_id, bytes);
        return { capacity_bytes: maxBytes ?? bytes };
      },
      async ValidateVolumeCapabilities(message: VolumeMessage & CapabilitiesMessage) {
        checkRequired(message, ['volume_id', 'volume_capabilities']);
        const { management } = await volumes();
        if ((await management.find(message.volume_id)) === null)
          throw unknownVolume(message.volume_id);
        try {
          for (const capability of message.volume_capabilities)
            accessOf(capability, 'INVALID_ARGUMENT');
          return { confirmed: message };
        } catch (error) {
          return { message: messageOf(error) };
        }
      },
    },
  };
}

async function create(
  message: CreateMessage,
  volumes: ClusterVolumes,
  signal: AbortSignal,
): Promise<object> {
  checkRequired(message, ['name', 'volume_capabilities']);
  for (const capability of message.volume_capabilities) accessOf(capability, 'INVALID_ARGUMENT');
  const [parameter] = Object.keys({ ...message.parameters, ...message.mutable_parameters });
  if (parameter !== undefined)
    throw unsupported(`there is no parameter ${JSON.stringify(parameter)}. Remove it`);
  const { least, most, bytes } = sizesOf(message);
  const source = sourceOf(message);
  const volume = volumeNameFor(message.name);
  const { provisioning } = await volumes();
  const { maxBytes } = await provisioning.create({ volume, bytes, source, settings: {}, signal });
  const size = maxBytes ?? Infinity;
  if (size < least || size > most)
    throw new CsiError('ALREADY_EXISTS', `the volume ${volume} exists with another size`);
  return {
    volume: {
      volume_id: volume,
      capacity_bytes: maxBytes,
      content_source: message.volume_content_source,
    },
  };
}

/** Returns the bounds of a request, and the size to give. That is null without any bound. */
function sizesOf({ capacity_range: range }: SizeMessage): {
  readonly least: number;
  readonly most: number;
  readonly bytes: number | null;
} {
  const least = Number(range?.required_bytes ?? 0);
  const most = Number(range?.limit_bytes ?? 0) || Infinity;
  if (least === 0 && most === Infinity) return { least, most, bytes: null };
  const bytes = limitFor(least === 0 ? most : least);
  if (least >= 0 && bytes <= most && Number.isSafeInteger(bytes)) return { least, most, bytes };
  throw new CsiError('OUT_OF_RANGE', 'the range must include a size between 1 MiB and 8 PiB');
}

function sourceOf({
  volume_content_source: source,
}: CreateMessage): { readonly volume: string; readonly at: null } | null {
  if (source === null) return null;
  if (source.volume === null) throw unsupported('there are no snapshots. Clone the volume instead');
  const volume = source.volume.volume_id;
  if (!isVolumeName(volume)) throw unknownVolume(volume);
  return { volume, at: null };
}

/** CSI allows any text as a name. The prefix keeps a caller away from other volumes. */
function volumeNameFor(name: string): string {
  if (isVolumeName(`csi.${name}`)) return `csi.${name}`;
  return `csi-${createHash('sha256').update(name).digest('hex').slice(0, 32)}`;
}
