import type { Scope } from '../../../base/system/scope.ts';
import type { KubeNode, PersistentVolume, Pod } from '../api/objects.ts';
import type { KubernetesApi, ObjectCache } from '../api/port.ts';
import type { PodTargets } from '../csi/pod-targets.ts';
import { DRIVER } from '../names.ts';
import { isRelevant, type KubernetesView, viewOf } from './facts.ts';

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

/** Follows Kubernetes' objects and this machine's targets, and ends the mounts of deleted pods. */
export class FailoverWatches {
  readonly #sources: WatchSources;
  readonly #nodes: ObjectCache<KubeNode>;
  readonly #pods: ObjectCache<Pod>;
  readonly #volumes: ObjectCache<PersistentVolume>;
  #view: KubernetesView | null = null;
  #livingUids: ReadonlySet<string> = new Set();
  #goneUids: readonly string[] = [];

  constructor(sources: WatchSources, listener: () => void) {
    const { api, targets, scope } = sources;
    const onChange = (): void => {
      this.#view = null;
      listener();
    };
    const isOwn = ({ spec }: PersistentVolume): boolean => spec.csi?.driver === DRIVER;
    this.#sources = sources;
    this.#nodes = api.watch('Node', scope, { onChange });
    this.#pods = api.watch('Pod', scope, { onChange, keeps: isRelevant });
    this.#volumes = api.watch('PersistentVolume', scope, { onChange, keeps: isOwn });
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

  /**
   * Cancels the waiting mounts of deleted pods, which would keep a volume from their replacements.
   * A pod that was never seen is not deleted: kubelet can learn of it before this node does.
   */
  cancelDeleted(): void {
    const { targets } = this.#sources;
    const { pods } = this.view;
    const uids = new Set(this.#pods.list().map(({ metadata }) => metadata.uid));
    this.#goneUids = [...this.#goneUids, ...this.#livingUids.difference(uids)].slice(-GONE_MAX);
    this.#livingUids = uids;
    const isDeleted = (uid: string): boolean =>
      this.#goneUids.includes(uid) ||
      pods.some(({ key, graceSeconds }) => key.uid === uid && graceSeconds !== null);
    for (const { podUid, state } of targets.list())
      if (state === 'waiting' && podUid !== null && isDeleted(podUid)) targets.cancel(podUid);
  }
}
