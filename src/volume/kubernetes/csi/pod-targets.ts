/** What the rest of the driver knows about the volumes of this machine's pods. */

/** A *target* is the folder at which kubelet wants one volume for one pod. */
export interface PodTarget {
  readonly path: string;
  readonly volume: string;
  /** Null if the folder is not that of a pod, because the caller was not kubelet. */
  readonly podUid: string | null;
  /**
   * - `waiting`: kubelet has asked for the volume, and does not have it yet.
   * - `live`: the folder shows the volume.
   * - `dead`: the tenure has ended, perhaps in an earlier run of the node. Each file call fails,
   *   and the pod must be replaced.
   */
  readonly state: 'waiting' | 'live' | 'dead';
}

/** The targets of this machine. */
export interface PodTargets {
  /** A live or dead target stays until kubelet has removed it. The call reads no file. */
  list(): readonly PodTarget[];
  /** Calls `listener` after each change of `list`. */
  onChange(listener: () => void): void;
  /** Withdraws the waiting mounts of a deleted pod. kubelet itself never cancels a call. */
  cancel(podUid: string): void;
  /** Makes a pod's live targets dead. The last target of a volume also ends its containers. */
  revoke(podUid: string): void;
}
