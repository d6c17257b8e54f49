import assert from 'node:assert/strict';

import type { ImageApplication } from '../../containers/images.ts';
import { HttpApi } from '../../volumes/application.ts';
import { ensureImage } from '../harness/images.ts';
import { eventually, type Kubernetes, MACHINES, type TestPod } from '../harness/kubernetes.ts';
import { claimOf, deploymentOf, serviceOf, statefulSetOf, volumesOf } from '../harness/objects.ts';
import { type LoadPace, SteadyLoad } from './load.ts';

/** An application, its controller, and its clients. */
export interface WorkloadPlan {
  readonly application: ImageApplication;
  readonly kind: 'Deployment' | 'StatefulSet';
  readonly storageClass: string;
  /** Names of the application's actions. */
  readonly actions: readonly string[];
  readonly pace: LoadPace;
}

/** An application in one pod with a claim, and the clients of its Service. */
export class PodWorkload implements Disposable {
  readonly name: string;
  readonly claim: string;
  readonly load: SteadyLoad;
  readonly #kube: Kubernetes;
  readonly #application: ImageApplication;

  constructor(kube: Kubernetes, plan: WorkloadPlan, url: string) {
    const { name, actions } = plan.application;
    const chosen = Object.entries(actions).filter(([kind]) => plan.actions.includes(kind));
    this.name = name;
    this.claim = plan.kind === 'Deployment' ? name : `data-${name}-0`;
    this.load = new SteadyLoad(url, Object.fromEntries(chosen), plan.pace);
    this.#kube = kube;
    this.#application = plan.application;
  }

  static async start(kube: Kubernetes, plan: WorkloadPlan): Promise<PodWorkload> {
    const { name, port, health, setUp } = plan.application;
    await ensureImage(kube, plan.application);
    await kube.apply([serviceOf(name, port), ...objectsOf(plan)]);
    const url = await kube.urlOf(name);
    await eventually(name, () => new HttpApi().send('GET', url + health).catch(() => null));
    await setUp?.(url);
    return new PodWorkload(kube, plan, url);
  }

  /** Waits for a ready pod other than `former`. */
  pod(former?: TestPod): Promise<TestPod> {
    return eventually(`a pod of ${this.name}`, async () => {
      const pods = await this.#kube.pods('-l', `app=${this.name}`);
      return pods.find(
        ({ metadata, status }) =>
          metadata.uid !== former?.metadata.uid &&
          metadata.deletionTimestamp === undefined &&
          status.containerStatuses?.[0]?.ready,
      );
    });
  }

  async machine(): Promise<string> {
    const { spec } = await this.pod();
    return spec.nodeName;
  }

  /** Replaces the pod by one on this machine, unless it runs there. */
  async moveTo(machine: string): Promise<void> {
    const former = await this.pod();
    if (former.spec.nodeName === machine) return;
    const others = MACHINES.filter((other) => other !== machine);
    await this.#kube.kubectl('cordon', ...others);
    await this.#kube.kubectl('delete', 'pod', former.metadata.name, '--wait=false');
    await this.pod(former);
    await this.#kube.kubectl('uncordon', ...others);
    await this.load.progress();
  }

  /** Counts the application's starts on its volume. */
  async starts(): Promise<number> {
    return Number(await this.inVolume('wc -l < starts'));
  }

  /** Fails if a database or a repository is damaged. */
  async checkIntegrity(): Promise<void> {
    const { databases, inspect } = this.#application;
    for (const path of Object.values(databases)) {
      const command = `sqlite3 -readonly -cmd '.timeout 60000' ${path} 'PRAGMA integrity_check'`;
      assert.equal(await this.inVolume(command), 'ok');
    }
    if (inspect !== undefined) await this.inVolume(`SUDO_UID=1000 ${inspect}`);
  }

  /** Runs a script in the pod's mount, with the programs of its machine. */
  async inVolume(script: string): Promise<string> {
    const { metadata, spec } = await this.pod();
    const mount = `/var/lib/kubelet/pods/${metadata.uid}/volumes/kubernetes.io~csi/*/mount`;
    return await this.#kube.on(spec.nodeName, `cd ${mount}; ${script}`);
  }

  [Symbol.dispose](): void {
    this.load[Symbol.dispose]();
  }
}

function objectsOf({ application, kind, storageClass }: WorkloadPlan): object[] {
  const { name, port, health } = application;
  const container = {
    name,
    image: `${name}:local`,
    command: ['sh', '-ec', 'date >> /data/starts; exec web'],
    readinessProbe: { httpGet: { path: health, port }, periodSeconds: 1, timeoutSeconds: 10 },
    volumeMounts: [{ name: 'data', mountPath: '/data' }],
  };
  const pod = { securityContext: { fsGroup: 1000 }, containers: [container] };
  if (kind === 'StatefulSet') return [statefulSetOf(name, pod, storageClass)];
  return [claimOf(name, storageClass), deploymentOf(name, { ...pod, volumes: volumesOf(name) })];
}
