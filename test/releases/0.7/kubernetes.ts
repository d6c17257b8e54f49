// A Kubernetes with the one machine m1. In the site, `cluster` is the folder of `init`, `disk` is
// the machine's /var/lib, and `backups` is its /srv, which has the archive.

import assert from 'node:assert/strict';
import * as fs from 'node:fs';

import type { FakeApiServer } from '../../../sim/kubernetes/api-server.ts';
import { must } from '../../../src/base/pure/assert.ts';
import { filesOf } from '../../../src/cli/init/kubernetes/manifest.suite.ts';
import type { ObjectKey, PersistentVolume } from '../../../src/volume/kubernetes/api/objects.ts';
import { FakeKubelet } from '../../volume/kubelet.ts';
import { sh } from '../../volume/volume-test.ts';
import { address, type Site } from '../site.ts';
import { serveApi, type ServedApi } from './api-server.ts';

/** `init` refuses 127.0.0.1, so the test's own loopback interface gets this address too. */
export const MACHINE_IP = '192.0.2.1';

export const KUBELET_DIRECTORY = '/mnt/kubelet';

/** Gives the container its folders, in a mount namespace of its own. */
const MOUNTS = `cp /etc/passwd /etc/group /etc/hosts pod/etc; mkdir pod/etc/quorlite
  mount --bind pod/etc /etc; mount --bind pod/run /var/run
  mount --bind disk /var/lib; mount --bind backups /srv`;

const CONTAINER = `process.execve('/usr/bin/unshare',
  ['unshare', '--mount', '--propagation', 'unchanged', 'sh', '-e', 'pod/command'], process.env);`;

/** Returns the key of a claim. All are in one namespace. */
export function claimKey(name: string): Required<ObjectKey> {
  return { namespace: 'shop', name };
}

/** Plays the API server, kubelet and the container runtime for the pod of a manifest. */
export class OneMachineKubernetes {
  readonly objects: FakeApiServer;
  readonly #site: Site;
  readonly #api: ServedApi;
  readonly #kubelet = new FakeKubelet(KUBELET_DIRECTORY);

  constructor(site: Site, api: ServedApi) {
    this.objects = api.objects;
    this.#site = site;
    this.#api = api;
  }

  /** It has the classes `quorlite` and `retained`, and runs until `stack` is disposed. */
  static async start(stack: AsyncDisposableStack, site: Site): Promise<OneMachineKubernetes> {
    assert.equal(process.pid, 1, 'This needs its own namespaces for processes, mounts and network');
    await sh('/', `ip address add ${MACHINE_IP} dev lo`);
    await sh('/', 'mount -t tmpfs none /mnt; mount --make-shared /mnt');
    const api = await serveApi(stack);
    api.objects.create('Node', { metadata: { name: 'm1' } });
    const common = { provisioner: 'csi.quorlite', allowVolumeExpansion: true };
    for (const [name, reclaimPolicy] of Object.entries({ quorlite: 'Delete', retained: 'Retain' }))
      api.objects.create('StorageClass', { metadata: { name }, ...common, reclaimPolicy });
    return new OneMachineKubernetes(site, api);
  }

  /**
   * Runs the command of a manifest's pod, and directs the site's commands to its node. `renewed` is
   * the manifest that supplies the certificate, because a kept one expires.
   */
  async startPod(manifest: string, renewed: string = manifest): Promise<void> {
    const read = (file: string): string => fs.readFileSync(this.#site.path(file), 'utf8');
    await this.startPodWith(read(manifest), {
      ...filesOf(read(manifest)),
      [`${MACHINE_IP}.pem`]: filesOf(read(renewed))[`${MACHINE_IP}.pem`],
    });
  }

  /** Like `startPod`, for the DaemonSet in `yaml`, with the files of a ConfigMap and a Secret. */
  async startPodWith(yaml: string, files: Readonly<Record<string, string>>): Promise<void> {
    const site = this.#site;
    const command = /- -ec\n +- \|\n(.*?)\n +env:/s.exec(yaml)?.[1];
    this.#write('pod', {
      'container.mjs': CONTAINER,
      command: `${MOUNTS}\n${must(command, () => 'The pod has no command')}`,
    });
    this.#write('pod/etc/quorlite-manifest', files);
    const account = { token: 'token', 'ca.crt': this.#api.ca };
    this.#write('pod/run/secrets/kubernetes.io/serviceaccount', account);
    fs.mkdirSync(site.path('disk/quorlite'), { recursive: true });
    Object.assign(site.env, {
      NODE_NAME: 'm1',
      NODE_IP: MACHINE_IP,
      KUBERNETES_SERVICE_HOST: '127.0.0.1',
      KUBERNETES_SERVICE_PORT: String(this.#api.port),
    });
    site.start([], '', site.path('pod/container.mjs'));
    Object.assign(site.env, {
      QUORLITE_USER: await sh(site.path('cluster'), '. ./client.env; echo "$QUORLITE_USER"'),
      QUORLITE_CA: site.path('cluster/ca.crt'),
      QUORLITE_URL: `https://${address(1).replace('127.0.0.1', MACHINE_IP)}`,
    });
    await site.eventually(() => fs.accessSync(this.#kubelet.socket));
    await this.#kubelet.register();
    await site.eventually(() => {
      const labels = this.objects.get('Node', { name: 'm1' })?.metadata.labels;
      assert.equal(labels?.['csi.quorlite/ready'], 'true');
    });
  }

  /** Creates a claim of 1 GiB. */
  createClaim(name: string, spec: object = {}, annotations: Record<string, string> = {}): void {
    const resources = { requests: { storage: '1Gi' } };
    this.objects.create('PersistentVolumeClaim', {
      metadata: { ...claimKey(name), annotations },
      spec: { accessModes: ['ReadWriteOnce'], storageClassName: 'quorlite', resources, ...spec },
    });
  }

  /** Raises the request of a claim, and waits until the claim has that capacity. */
  async growClaim(name: string, storage: string): Promise<void> {
    const spec = { resources: { requests: { storage } } };
    this.objects.patch('PersistentVolumeClaim', claimKey(name), { spec });
    await this.#site.eventually(() => {
      const claim = this.objects.get('PersistentVolumeClaim', claimKey(name));
      assert.equal(claim?.status?.capacity?.storage, storage);
    });
  }

  /** Deletes a claim of the class `quorlite`, and waits until its PersistentVolume is gone. */
  async deleteClaim(name: string): Promise<void> {
    const { metadata } = await this.#boundVolumeOf(name);
    this.objects.delete('PersistentVolumeClaim', claimKey(name));
    await this.#site.eventually(() =>
      assert.equal(this.objects.get('PersistentVolume', metadata), null),
    );
  }

  /** Mounts a claim for a pod of the same name, and returns the folder. */
  async mount(name: string): Promise<string> {
    const { spec } = await this.#boundVolumeOf(name);
    return await this.#kubelet.publish(name, {}, { volume_id: spec.csi?.volumeHandle });
  }

  async unmount(name: string): Promise<void> {
    const { spec } = await this.#boundVolumeOf(name);
    await this.#kubelet.ask('NodeUnpublishVolume', name, { volume_id: spec.csi?.volumeHandle });
  }

  #boundVolumeOf(name: string): Promise<PersistentVolume> {
    return this.#site.eventually(() => {
      const claim = this.objects.get('PersistentVolumeClaim', claimKey(name));
      assert.equal(claim?.status?.phase, 'Bound', JSON.stringify(this.objects.list('Event')));
      const volume = this.objects.get('PersistentVolume', { name: String(claim.spec.volumeName) });
      return must(volume, () => `The claim ${name} has no PersistentVolume`);
    });
  }

  #write(folder: string, files: Readonly<Record<string, string>>): void {
    fs.mkdirSync(this.#site.path(folder), { recursive: true });
    for (const [name, text] of Object.entries(files))
      fs.writeFileSync(this.#site.path(`${folder}/${name}`), text, { mode: 0o400 });
  }
}
