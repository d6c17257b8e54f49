/** `client.env`, which gives the client commands their cluster. It works after its folder moves. */

import path from 'node:path';

import { formatAddress } from '../../base/pure/address.ts';
import { shellWord } from '../../base/pure/shell-word.ts';
import { type ClusterRecord, type FolderFiles, usesChart } from './folder.ts';
import { NAMESPACE } from './kubernetes/daemon-set.ts';

/** Asks Kubernetes for the nodes' URLs. The CA keeps the login from the pods of another cluster. */
const URLS_OF_PODS = String.raw`"$(kubectl -n ${NAMESPACE} get pods \
  -l app.kubernetes.io/name=quorlite \
  -o jsonpath='{range .items[*]}{.status.hostIP} {..containerPort}{"\n"}{end}' |
  awk 'NF == 2 { printf "%shttps://%s:%s", comma, $1 ~ /:/ ? "[" $1 "]" : $1, $2; comma = "," }')"`;

/** Returns the clients' files. Those of an update, with a null `password`, load the first ones. */
export function clientFiles(
  record: ClusterRecord,
  directory: string,
  password: string | null,
): FolderFiles {
  const { name, machines, layout, ca } = record;
  const urls = machines
    .filter(({ isWitness }) => isWitness !== true)
    .map(({ host }) => `https://${formatAddress({ host, port: layout.httpPort })}`);
  const mark = `# For ${name}${password === null ? `, ${path.basename(directory)}` : ''}`;
  const here = password === null ? 'quorlite_update' : 'quorlite_folder';
  const lines = [
    mark,
    '# bash and zsh know where this file is. Other shells try the working directory.',
    `${here}=$(cd -- "$(dirname -- "\${BASH_SOURCE:-$0}")" > /dev/null && pwd)`,
    `grep -qsFx '${mark}' "$${here}/client.env" || ${here}=${shellWord(directory)}`,
    password === null ? `. "$${here}/../client.env"` : `export QUORLITE_USER=admin:${password}`,
    `export QUORLITE_URL=${usesChart(record) ? URLS_OF_PODS : shellWord(urls.join())}`,
    `export QUORLITE_CA="$${here}/ca.crt"`,
    `unset ${here}`,
  ];
  return { 'ca.crt': ca, 'client.env': `${lines.join('\n')}\n` };
}
