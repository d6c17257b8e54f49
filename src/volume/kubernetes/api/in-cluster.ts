import fs from 'node:fs';

import { kubernetesClient, type KubernetesClientOptions } from './client.ts';
import { Http2Transport } from './http2-transport.ts';
import type { KubernetesApi } from './port.ts';

const ACCOUNT_DIRECTORY = '/var/run/secrets/kubernetes.io/serviceaccount';

/** Returns a client with the service account of this pod, or null without one. Sends nothing. */
export function connectInCluster(options: KubernetesClientOptions): KubernetesApi | null {
  const { KUBERNETES_SERVICE_HOST: host = '', KUBERNETES_SERVICE_PORT: port = '443' } = process.env;
  if (host === '' || !fs.existsSync(`${ACCOUNT_DIRECTORY}/token`)) return null;
  const access = { server: { host, port: Number(port) }, accountDirectory: ACCOUNT_DIRECTORY };
  return kubernetesClient(new Http2Transport(access, options.scope), options);
}
