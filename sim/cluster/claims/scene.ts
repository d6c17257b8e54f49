import { must } from '../../../src/base/pure/assert.ts';
import type {
  PersistentVolume,
  PersistentVolumeClaim,
} from '../../../src/volume/kubernetes/api/objects.ts';
import { startClaims } from '../../../src/volume/kubernetes/claims/controller.ts';
import { handleOf } from '../../../src/volume/kubernetes/claims/persistent-volume.ts';
import { DRIVER } from '../../../src/volume/kubernetes/names.ts';
import { Provisioning } from '../../../src/volume/kubernetes/provisioning.ts';
import type { SeenVolume } from '../../../src/volume/service/manage/listing.ts';
import { type ApiFaults, ApiLink, NO_API_FAULTS } from '../../kubernetes/api-link.ts';
import { FakeApiServer } from '../../kubernetes/api-server.ts';
import { bindSome } from '../../kubernetes/binder.ts';
import { append } from '../blobs/programs.ts';
import type { Machine, Running } from '../machine.ts';
import { ManageScene } from '../manage/scene.ts';
import type { ModelClaim } from './model.ts';

/** A backup of etcd. */
export interface EtcdBackup {
  readonly claims: readonly PersistentVolumeClaim[];
  readonly persistentVolumes: readonly PersistentVolume[];
}

/** Each fault ends, so each wish is met within this time. */
const SOON_MS = 240_000;

/** The users of a Kubernetes in which each node runs the claims' controller. */
export class ClaimsScene extends ManageScene {
  server: FakeApiServer = this.#newServer();
  readonly apiFaults: ApiFaults = { ...NO_API_FAULTS };
  /** The claims that exist, and the deleted ones whose volumes must stay. */
  readonly claims: Set<ModelClaim> = new Set();
  readonly retained: Set<ModelClaim> = new Set();
  isServing: (machine: Machine) => boolean = () => true;
  onRequest: ApiLink['onRequest'] = () => {};
  #started = new WeakSet<Running>();

  /** Runs the binder from now on, and a controller in each new process. */
  start(): void {
    bindSome(this.server, this.draw);
    for (const machine of this.cluster.members) {
      const { running, role } = machine;
      if (running === null || role === 'witness' || this.#started.has(running)) continue;
      this.#started.add(running);
      void machine.ask(() => this.#serve(machine, running));
    }
    this.world.clock.after(50, () => this.start());
  }

  backUp(): EtcdBackup {
    const claims = this.server.list('PersistentVolumeClaim');
    return { claims, persistentVolumes: this.server.list('PersistentVolume') };
  }

  /** Replaces Kubernetes, and applies the manifests of all claims. */
  replaceKubernetes(backup: EtcdBackup = { claims: [], persistentVolumes: [] }): void {
    this.server.isDown = true;
    this.server = this.#newServer();
    this.#started = new WeakSet();
    for (const claim of backup.claims) this.server.create('PersistentVolumeClaim', claim);
    for (const volume of backup.persistentVolumes) this.server.create('PersistentVolume', volume);
    for (const claim of this.claims) this.apply(claim);
    this.world.count('claims: Kubernetes replaced');
  }

  apply(claim: ModelClaim): ModelClaim {
    const { key, manifest } = claim;
    this.world.note('user', `applies ${key.name}`);
    this.claims.add(claim);
    if (this.server.get('PersistentVolumeClaim', key) === null)
      this.server.create('PersistentVolumeClaim', manifest);
    else this.server.patch('PersistentVolumeClaim', key, manifest);
    return claim;
  }

  delete(claim: ModelClaim): void {
    this.world.note('user', `deletes ${claim.key.name}`);
    this.claims.delete(claim);
    if (claim.policy === 'Retain') this.retained.add(claim);
    this.server.delete('PersistentVolumeClaim', claim.key);
  }

  /** Waits for the claim and its size. The pod compares the files with the model, and writes. */
  async runPod(claim: ModelClaim): Promise<ModelClaim> {
    const { key, mebibytes } = claim;
    const read = () => this.server.get('PersistentVolumeClaim', key);
    await this.until(
      `${key.name} is bound`,
      () => read()?.status?.capacity?.storage === `${mebibytes}Mi`,
    );
    const persistent = this.server.get('PersistentVolume', {
      name: String(read()?.spec.volumeName),
    });
    const volume = handleOf(must(persistent, () => `${key.name} has lost its PersistentVolume`));
    claim.volume ??= volume;
    if (claim.volume !== volume) throw new Error(`${volume} has replaced ${claim.volume}`);
    this.lives.set(volume, claim.files);
    const write = this.holding(volume, (programs) =>
      programs.perform((recording) => append('log', 20)(recording, this.draw)),
    );
    await this.get(`write to ${volume}`, write);
    this.world.count('claims: pods run');
    return claim;
  }

  /** Waits until the volume of a deleted claim is dropped, and brings it back. */
  async undo(claim: ModelClaim): Promise<void> {
    const volume = must(claim.volume, () => `${claim.key.name} never had a volume`);
    await this.until(`${volume} is dropped`, async () =>
      (await this.volumes()).every((one) => one.volume !== volume),
    );
    await this.command('undrop', volume, (management) => management.undrop({ volume, id: null }));
    this.world.count('claims: deletions undone');
  }

  /** Checks all claims, and waits until nothing else is left. */
  async audit(): Promise<void> {
    for (const claim of this.claims) await this.runPod(claim);
    const kept = [...this.claims, ...this.retained];
    const names = textOf(kept.map(({ volume }) => volume));
    const sizes = textOf(kept.map(({ volume, mebibytes }) => `${volume} ${mebibytes * 2 ** 20}`));
    const complaint = await this.world.eventually(SOON_MS, async () => {
      const found = textOf((await this.volumes()).map((one) => `${one.volume} ${one.maxBytes}`));
      if (found !== sizes) return `The volumes are ${found}, and not ${sizes}`;
      const handles = textOf(this.server.list('PersistentVolume').map(handleOf));
      return handles === names ? null : `The PersistentVolumes have ${handles}, and not ${names}`;
    });
    if (complaint !== null) throw new Error(complaint);
  }

  async volumes(): Promise<readonly SeenVolume[]> {
    return (await this.get('list', ({ management }) => management.currentInventory())).volumes;
  }

  /** Waits until the nodes list exactly these kinds of problems of claims. */
  untilProblems(...kinds: readonly string[]): Promise<void> {
    return this.until(`the problems are [${kinds.join()}]`, () => {
      const reports = this.cluster.members.flatMap(
        ({ running }) => running?.node.problems.reportsOf('claim-failing', 'claim-warning') ?? [],
      );
      return [...new Set(reports.map(({ kind }) => kind))].join() === kinds.join();
    });
  }

  untilEvent(reason: string, text: string): Promise<void> {
    return this.until(`an event says ${reason}: ${text}`, () =>
      this.server.list('Event').some((one) => one.reason === reason && one.message.includes(text)),
    );
  }

  async until(what: string, holds: () => Promise<boolean> | boolean): Promise<void> {
    const look = async (): Promise<string | null> => ((await holds()) ? null : what);
    if ((await this.world.eventually(SOON_MS, look)) === null) return;
    const last = this.server.list('Event').findLast(({ type }) => type === 'Warning');
    throw new Error(`Timed out before ${what}. The last warning: ${last?.message}`);
  }

  async #serve(machine: Machine, { node }: Running): Promise<void> {
    const { server, draw } = this;
    const { management } = (await node.application.share()).volumes;
    const { scope } = (await node.application.whenEntered()).parts;
    const link = new ApiLink({ server, scope, draw, nodeName: machine.id });
    link.faults = this.apiFaults;
    link.onRequest = (request) => this.onRequest(request);
    startClaims({
      scope,
      api: link.api,
      management,
      provisioning: new Provisioning(management),
      isServing: () => server === this.server && this.isServing(machine),
    });
  }

  #newServer(): FakeApiServer {
    const server = new FakeApiServer(this.world.clock);
    for (const name of ['Delete', 'Retain'])
      server.create('StorageClass', {
        metadata: { name },
        provisioner: DRIVER,
        reclaimPolicy: name,
      });
    return server;
  }
}

function textOf(items: readonly (string | null)[]): string {
  return items.map(String).sort().join(', ');
}
