/**
 * The fields of Kubernetes' objects that quorlite uses, under their names in the API. The client
 * discards all other fields (`slim.ts`), so an object that was read can only be patched.
 */

/** The objects by their kind. */
export interface KubeObjects {
  readonly Pod: Pod;
  readonly Node: KubeNode;
  readonly PersistentVolumeClaim: PersistentVolumeClaim;
  readonly PersistentVolume: PersistentVolume;
  readonly StorageClass: StorageClass;
  readonly Event: KubeEvent;
}

/** A kind of object. */
export type KubeKind = keyof KubeObjects;

/** Names an object of a known kind. Only pods, claims and events have a namespace. */
export interface ObjectKey {
  readonly name: string;
  readonly namespace?: string;
}

type Strings = Readonly<Record<string, string>>;

/** The metadata of every object. Times are in the form of RFC 3339. */
export interface ObjectMeta extends ObjectKey {
  readonly uid: string;
  readonly resourceVersion: string;
  readonly creationTimestamp?: string;
  readonly deletionTimestamp?: string;
  readonly deletionGracePeriodSeconds?: number;
  /** Only those of quorlite and of Kubernetes' storage, as with the annotations. */
  readonly labels?: Strings;
  readonly annotations?: Strings;
  readonly finalizers?: readonly string[];
  readonly ownerReferences?: readonly {
    readonly kind: string;
    readonly name: string;
    readonly uid: string;
    readonly controller?: boolean;
  }[];
}

/** The metadata of an object in a namespace. */
export interface NamespacedMeta extends ObjectMeta {
  readonly namespace: string;
}

/** A pod. */
export interface Pod {
  readonly metadata: NamespacedMeta;
  readonly spec: {
    readonly nodeName?: string;
    readonly terminationGracePeriodSeconds?: number;
    readonly volumes?: readonly PodVolume[];
    readonly containers?: readonly PodContainer[];
    readonly initContainers?: readonly PodContainer[];
    readonly ephemeralContainers?: readonly PodContainer[];
  };
  readonly status?: { readonly phase?: 'Pending' | 'Running' | 'Succeeded' | 'Failed' | 'Unknown' };
}

/** How a container uses the volumes of its pod. */
export interface PodContainer {
  readonly volumeMounts?: readonly { readonly name: string; readonly readOnly?: boolean }[];
  readonly volumeDevices?: readonly { readonly name: string }[];
}

/** A volume of a pod: its name, and one source. Any source but these two has only `readOnly`. */
export interface PodVolume {
  readonly name: string;
  readonly persistentVolumeClaim?: { readonly claimName: string; readonly readOnly?: boolean };
  readonly csi?: { readonly driver: string; readonly readOnly?: boolean };
  readonly [source: string]: unknown;
}

/** A machine. */
export interface KubeNode {
  readonly metadata: ObjectMeta;
  readonly spec?: { readonly unschedulable?: boolean };
  readonly status?: {
    readonly addresses?: readonly { readonly type: string; readonly address: string }[];
  };
}

/** A size, which `bytesOfQuantity` reads. */
interface Capacity {
  readonly storage?: string;
}

/** A request for a volume. */
export interface PersistentVolumeClaim {
  readonly metadata: NamespacedMeta;
  readonly spec: {
    readonly accessModes?: readonly string[];
    readonly resources?: { readonly requests?: Capacity; readonly limits?: Capacity };
    readonly storageClassName?: string;
    readonly volumeAttributesClassName?: string;
    readonly volumeMode?: string;
    readonly volumeName?: string;
    readonly selector?: object;
    readonly dataSource?: ClaimSource;
    readonly dataSourceRef?: ClaimSource;
  };
  readonly status?: {
    readonly phase?: 'Pending' | 'Bound' | 'Lost';
    readonly capacity?: Capacity;
  };
}

interface ClaimSource extends ObjectKey {
  readonly apiGroup?: string | null;
  readonly kind: string;
}

interface ObjectReference extends ObjectKey {
  readonly apiVersion?: string;
  readonly kind?: string;
  readonly uid?: string;
}

/** Kubernetes' record of a volume. */
export interface PersistentVolume {
  readonly metadata: ObjectMeta;
  readonly spec: {
    readonly accessModes?: readonly string[];
    readonly capacity?: Capacity;
    readonly claimRef?: ObjectReference;
    readonly csi?: {
      readonly driver: string;
      readonly volumeHandle: string;
      readonly readOnly?: boolean;
      readonly fsType?: string;
      readonly volumeAttributes?: Strings;
    };
    readonly mountOptions?: readonly string[];
    readonly nodeAffinity?: object;
    readonly persistentVolumeReclaimPolicy?: string;
    readonly storageClassName?: string;
    readonly volumeMode?: string;
  };
  readonly status?: { readonly phase?: 'Pending' | 'Available' | 'Bound' | 'Released' | 'Failed' };
}

/** The settings for the volumes of its claims. */
export interface StorageClass {
  readonly metadata: ObjectMeta;
  readonly provisioner: string;
  readonly parameters?: Strings;
  readonly mountOptions?: readonly string[];
  readonly reclaimPolicy?: string;
  readonly allowVolumeExpansion?: boolean;
  readonly allowedTopologies?: readonly object[];
  readonly volumeBindingMode?: string;
}

/** A line that `kubectl describe` shows for an object. */
export interface KubeEvent {
  readonly metadata: NamespacedMeta;
  readonly involvedObject: ObjectReference;
  readonly type: 'Normal' | 'Warning';
  /** One word in the style `ProvisioningFailed`. */
  readonly reason: string;
  readonly message: string;
  readonly source: { readonly component: string; readonly host: string };
  readonly count: number;
  readonly firstTimestamp: string;
  readonly lastTimestamp: string;
}

/** Returns `NAMESPACE/NAME`, or the name of an object without a namespace. */
export function keyText({ namespace, name }: ObjectKey): string {
  return namespace === undefined ? name : `${namespace}/${name}`;
}
