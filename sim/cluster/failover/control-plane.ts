import type { Pod } from '../../../src/volume/kubernetes/api/objects.ts';
import { DRIVER, FAILOVER_ANNOTATION, READY_LABEL } from '../../../src/volume/kubernetes/names.ts';
import type { Draw } from '../../common/random.ts';
import { FakeApiServer } from '../../kubernetes/api-server.ts';
import type { World } from '../world.ts';

/** An application with one pod. Its claim and its volume have its name. */
export interface Workload {
  readonly name: string;
  /** A StatefulSet waits until the old pod is gone, and uses its name again. */
  readonly kind: 'ReplicaSet' | 'StatefulSet';
  /**
   * A `bystander` has only another driver's volume. A `mixed` pod has both, and a `sharing` one has
   * a second claim that is meant for many machines.
   */
  readonly trait: 'plain' | 'bystander' | 'bare' | 'opted out' | 'mixed' | 'sharing' | 'pinned';
  /** The machine of its first pod. */
  readonly home: string;
}

/** The namespace of all pods. */
export const NAMESPACE = 'apps';

/** Whether a workload must run again while its machine is down. */
export function failsOver({ kind, trait }: Workload): boolean {
  return trait === 'plain' || trait === 'sharing' || (trait === 'mixed' && kind === 'ReplicaSet');
}

/** The API server, the controllers and the scheduler. None of them notices a dead machine. */
export class ControlPlane {
  readonly server: FakeApiServer;
  readonly workloads: Workload[] = [];
  readonly #draw: Draw;
  /** The workload of each pod that has ever existed, by its uid. */
  readonly #created = new Map<string, Workload>();

  constructor(world: World) {
    this.server = new FakeApiServer(world.clock);
    this.#draw = world.drawFor('scheduler');
  }

  add(workload: Workload): void {
    const { name, trait } = workload;
    const csi = { driver: trait === 'bystander' ? 'other' : DRIVER, volumeHandle: name };
    this.server.create('PersistentVolume', {
      metadata: { name },
      spec: { csi, claimRef: { namespace: NAMESPACE, name } },
      status: { phase: 'Bound' },
    });
    if (trait === 'sharing')
      this.server.create('PersistentVolume', {
        metadata: { name: `${name}-films` },
        spec: {
          accessModes: ['ReadWriteMany'],
          claimRef: { namespace: NAMESPACE, name: `${name}-films` },
        },
        status: { phase: 'Bound' },
      });
    this.workloads.push(workload);
    this.#createPod(workload);
  }

  /** Deletes a workload and its pods. Its claim stays. */
  remove(workload: Workload): void {
    this.workloads.splice(this.workloads.indexOf(workload), 1);
    for (const { metadata } of this.podsOf(workload)) this.server.delete('Pod', metadata);
  }

  setCordoned(name: string, unschedulable: boolean): void {
    this.server.patch('Node', { name }, { spec: { unschedulable } });
  }

  workloadOf(pod: Pod): Workload | undefined {
    return this.#created.get(pod.metadata.uid);
  }

  podsOf(workload: Workload): Pod[] {
    return this.server.list('Pod').filter((pod) => this.workloadOf(pod) === workload);
  }

  /** How many pods a workload has had. */
  countOf(workload: Workload): number {
    return [...this.#created.values()].filter((one) => one === workload).length;
  }

  isLabelled(name: string): boolean {
    return this.server.get('Node', { name })?.metadata.labels?.[READY_LABEL] === 'true';
  }

  /** Replaces deleted pods, and gives new ones a machine. */
  step(): void {
    if (this.server.isDown) return;
    for (const workload of this.workloads) {
      const blocks = ({ metadata }: Pod): boolean =>
        workload.kind === 'StatefulSet' || metadata.deletionTimestamp === undefined;
      if (!this.podsOf(workload).some(blocks)) this.#createPod(workload);
    }
    const open = this.server.list('Node').filter(({ spec }) => spec?.unschedulable !== true);
    const names = open.map(({ metadata }) => metadata.name);
    const labelled = names.filter((name) => this.isLabelled(name));
    for (const { metadata, spec } of this.server.list('Pod'))
      if (spec.nodeName === undefined && labelled.length > 0)
        this.server.patch('Pod', metadata, { spec: { nodeName: this.#draw.pick(labelled) } });
  }

  #createPod(workload: Workload): void {
    const { name, kind, trait, home } = workload;
    const count = this.countOf(workload);
    const films = { name: 'films', persistentVolumeClaim: { claimName: `${name}-films` } };
    const { metadata } = this.server.create('Pod', {
      metadata: {
        namespace: NAMESPACE,
        name: `${name}-${kind === 'StatefulSet' ? 0 : count}`,
        annotations: trait === 'opted out' ? { [FAILOVER_ANNOTATION]: 'false' } : {},
        ownerReferences: trait === 'bare' ? [] : [{ kind, name, uid: name, controller: true }],
      },
      spec: {
        ...((count === 0 || trait === 'pinned') && { nodeName: home }),
        volumes: [
          { name: 'data', persistentVolumeClaim: { claimName: name } },
          { name: 'more', [trait === 'mixed' ? 'iscsi' : 'projected']: {} },
          ...(trait === 'sharing' ? [films] : []),
        ],
      },
    });
    this.#created.set(metadata.uid, workload);
  }
}
