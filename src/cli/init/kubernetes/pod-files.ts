/** The files that the manifest gives to each pod. A newer image must read an older manifest's. */

/** Where the pod has the files of the ConfigMap and the Secret. */
export const POD_FILES = '/etc/quorlite-manifest';

/** The file with the cluster's name. The machine's disk gets a copy. */
export const INSTANCE_FILE = 'instance';

/** The options of all machines. They can have secrets, such as the archive's key. */
export const COMMON_FILE = 'options.toml';

/** Returns the name of a machine's own file. Kubernetes allows no colon in it. */
export function machineFileOf(address: string, extension: 'toml' | 'pem'): string {
  return `${address.replaceAll(':', '-')}.${extension}`;
}
