/** Plays kubelet's part towards a node with `--csi`. */

import { existsSync, mkdirSync } from 'node:fs';
import { dirname } from 'node:path';

import { Client, credentials } from '@grpc/grpc-js';

import { loadProtos } from '../../src/base/net/proto.ts';
import { until } from '../cluster/nodes.ts';

const DEFINITIONS = loadProtos(['kubernetes/csi.proto', 'kubernetes/registration.proto']);

/** The request of a pod with a claim of the mode ReadWriteOnce. */
export const FOLDER = { mount: {}, access_mode: { mode: 'SINGLE_NODE_MULTI_WRITER' } };

/** The folder of one kubelet, and its calls for the volume `shop`. */
export class FakeKubelet {
  readonly root: string;
  readonly socket: string;
  readonly registrationSocket: string;
  /** The options of the node. */
  readonly flags: readonly string[];

  constructor(root: string) {
    this.root = root;
    this.socket = `${root}/plugins/csi.quorlite/csi.sock`;
    this.registrationSocket = `${root}/plugins_registry/csi.quorlite.sock`;
    this.flags = ['--csi', '--kubelet-dir', root];
    for (const name of ['pods', 'plugins_registry'])
      mkdirSync(`${root}/${name}`, { recursive: true });
  }

  /** Waits for the driver, and reports success to it. Returns what the driver says of itself. */
  register(): Promise<object> {
    const attempt = async (): Promise<object> => {
      const plugin = await this.call('GetInfo');
      await this.call('NotifyRegistrationStatus', { plugin_registered: true });
      return plugin;
    };
    return until('the driver', () =>
      existsSync(this.socket) ? attempt().catch(() => null) : null,
    );
  }

  targetOf(pod: string): string {
    return `${this.root}/pods/${pod}/volumes/kubernetes.io~csi/pv/mount`;
  }

  /** Resolves with the target. `mount` has the options of the mount, and `fields` any others. */
  async publish(pod: string, mount: object = {}, fields: object = {}): Promise<string> {
    mkdirSync(dirname(this.targetOf(pod)), { recursive: true });
    await this.ask('NodePublishVolume', pod, {
      volume_capability: { ...FOLDER, mount },
      ...fields,
    });
    return this.targetOf(pod);
  }

  /** Makes a call about a pod's target. */
  ask<T = object>(name: string, pod: string, fields: object = {}): Promise<T> {
    return this.call(name, { volume_id: 'shop', target_path: this.targetOf(pod), ...fields });
  }

  /** Makes a call of any service, on a connection of its own. */
  call<T = object>(name: string, request: object = {}): Promise<T> {
    const [method] = Object.values(DEFINITIONS).flatMap((one) =>
      'format' in one ? [] : (one[name] ?? []),
    );
    if (method === undefined) throw new Error(`There is no method ${name}`);
    const { path, requestSerialize, responseDeserialize } = method;
    const socket = path.startsWith('/csi') ? this.socket : this.registrationSocket;
    const options = { 'grpc.use_local_subchannel_pool': 1, 'grpc.enable_http_proxy': 0 };
    const client = new Client(`unix:${socket}`, credentials.createInsecure(), options);
    return new Promise((resolve, reject) => {
      client.makeUnaryRequest(
        path,
        requestSerialize,
        responseDeserialize,
        request,
        (error, reply) => {
          client.close();
          if (error === null) resolve(reply as T);
          else reject(error);
        },
      );
    });
  }
}
