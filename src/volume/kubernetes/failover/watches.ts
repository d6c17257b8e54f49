import type { Scope } from '../../../base/system/scope.ts';
import type { KubeNode, PersistentVolume, Pod } from '../api/objects.ts';
import type { KubernetesApi, ObjectCache } from '../api/port.ts';
import type { PodTargets } from '../csi/pod-targets.ts';
import {
  isRelevant,
  isRelevantVolume,
  type KubernetesView,
  podlessVolumesOf,
  viewOf,
} from './facts.ts';

/** Where a node learns of machines and pods. */
export interface WatchSources {
  readonly api: KubernetesApi;
  readonly targets: PodTargets;
  /** The pod in which this node runs. Without it, a rollout may move a pod more often. */
  readonly podUid: string | null;
  readonly scope: Scope;
}

/** How many deleted pods are remembered. kubelet's last call for a pod comes within moments. */
const GONE_MAX = 1000;

/** How long a deleted pod keeps its volumes after its grace period, as when kubelet is down. */
const OVERDUE_MS = 60_000;

const OVERDUE = 'A deleted pod has not ended, so it loses its volume. Check that kubelet runs';

/** Follows Kubernetes' objects and this machine's targets, and ends the mounts of deleted pods. */
export class FailoverWatches {
  readonly #sources: WatchSources;
  readonly #nodes: ObjectCache<KubeNode>;
  readonly #pods: ObjectCache<Pod>;
  readonly #volumes: ObjectCache<PersistentVolume>;
  #view: KubernetesView | null = null;
  #podlessVolumes: readonly string[] | null = null;
  #livingUids: ReadonlySet<string> = new Set();
  #goneUids: readonly string[] = [];
  /** When each deleted pod with a target loses its volumes. */
  #deadlines: ReadonlyMap<string, number> = new Map();

  constructor(sources: WatchSources, listener: () => void) {
    const { api, targets, scope } = sources;
    const onChange = (): void => {
      this.#view = null;
      this.#podlessVolumes = null;
      listener();
    };
    this.#sources = sources;
    this.#nodes = api.watch('Node', scope, { onChange });
    this.#pods = api.watch('Pod', scope, { onChange, keeps: isRelevant });
    this.#volumes = api.watch('PersistentVolume', scope, { onChange, keeps: isRelevantVolume });
    targets.onChange(onChange);
  }

  /** Why `view` is incomplete or outdated, or null. */
  get problem(): string | null {
    const failed = [this.#nodes, this.#pods, this.#volumes].find(({ isSynced }) => !isSynced);
    if (failed === undefined) return null;
    return failed.problem ?? "Kubernetes' API has not answered yet";
  }

  get view(): KubernetesView {
    this.#view ??= viewOf({
      nodes: this.#nodes.list(),
      pods: this.#pods.list(),
      volumes: this.#volumes.list(),
      targets: this.#sources.targets.list(),
      podUid: this.#sources.podUid,
    });
    return this.#view;
  }

  get podlessVolumes(): readonly string[] {
    this.#podlessVolumes ??= podlessVolumesOf({
      pods: this.#pods.list(),
      volumes: this.#volumes.list(),
    });
    return this.#podlessVolumes;
  }

  /** Ends the mounts of deleted pods, which would keep a volume from their replacements. */
  endDeleted(): void {
    const { targets, scope } = this.#sources;
    const now = scope.clock.now();
    const uids = new Set(this.#pods.list().map(({ metadata }) => metadata.uid));
    const gone = [...this.#goneUids, ...this.#livingUids].filter((uid) => !uids.has(uid));
    this.#goneUids = gone.slice(-GONE_MAX);
    this.#livingUids = uids;
    const deadlines = new Map<string, number>();
    for (const { podUid, volume, state } of targets.list()) {
      if (podUid === null) continue;
      const deadline = this.#deadlineOf(podUid, now);
      if (deadline === null) continue;
      deadlines.set(podUid, deadline);
      if (state === 'waiting') targets.cancel(podUid);
      if (state !== 'live' || now < deadline) continue;
      scope.logger.warn?.(OVERDUE, { volume, pod: podUid });
      targets.revoke(podUid);
    }
    this.#deadlines = deadlines;
  }

  /** Returns null unless the pod is deleted. kubelet can learn of a new pod before this node. */
  #deadlineOf(uid: string, now: number): number | null {
    const earlier = this.#deadlines.get(uid);
    const pod = this.view.pods.find(({ key }) => key.uid === uid);
    const isGone = pod === undefined && (earlier !== undefined || this.#goneUids.includes(uid));
    const graceSeconds = isGone ? 0 : (pod?.graceSeconds ?? null);
    if (graceSeconds === null) return null;
    return Math.min(earlier ?? Infinity, now + 1000 * graceSeconds + OVERDUE_MS);
  }
}
