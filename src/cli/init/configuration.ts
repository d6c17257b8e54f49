import { isIP } from 'node:net';

import { stringify } from 'smol-toml';

import { formatAddress, isLoopback, isWildcard } from '../../base/pure/address.ts';
import { CONFIG_DIRECTORY, DATA_DIRECTORY } from '../machine/installed.ts';
import { NODE_NAME } from './certificates.ts';
import type { ClusterRecord, FirstStart } from './folder.ts';
import { ACTIVE_PORT, type MachineLayout, type PlannedMachine } from './layout.ts';

/** The lines around the options of `--options`. The script `install` uses them as patterns. */
export const COMMON_MARKS = {
  begin: '# Begin of the lines that quorlite init --options replaces',
  end: '# End of those lines',
} as const;

/** Where Docker looks for a plugin. */
const PLUGIN_SOCKET = '/run/docker/plugins/quorlite.sock';

/** Returns the part of `quorlite.toml` that has the options of `--options`. */
export function commonSectionOf(options: ClusterRecord['options']): string {
  return `${COMMON_MARKS.begin}\n${stringify(options).trim()}\n${COMMON_MARKS.end}\n`;
}

/** Returns a machine's `quorlite.toml`. */
export function configurationOf(
  record: ClusterRecord,
  machine: PlannedMachine,
  start: FirstStart,
): string {
  const command = record.layout.application === null ? 'serve' : 'run';
  const head = `# \`quorlite ${command} --help-all\` lists all options.`;
  return [head, ownSectionsOf(record, machine, start), commonSectionOf(record.options)].join(
    '\n\n',
  );
}

/** What decides the options that `init` sets itself. */
export interface ClusterShape extends Pick<ClusterRecord, 'machines'> {
  readonly layout: Omit<MachineLayout, 'user'>;
  readonly kubernetes?: { readonly kubeletDir: string };
}

/** Returns the part of `quorlite.toml` that `init` sets itself. */
export function ownSectionsOf(
  { layout, machines, kubernetes }: ClusterShape,
  { id, host, isWitness }: PlannedMachine,
  { isFounder, restoreFrom }: FirstStart,
): string {
  const { httpPort, peerPort, names, application, appUser, hasContainers } = layout;
  // A machine often resolves its own name to a loopback address, so it cannot listen on a name.
  const isName = isIP(host) === 0;
  const listen = (port: number): string =>
    formatAddress({ host: isName && host !== 'localhost' ? '0.0.0.0' : host, port });
  const joined = machines.filter((one) => (isFounder ? !one.isWitness : one.id !== id));
  const allowed = names.filter((name) => isIP(name) === 0);
  const pem = `${CONFIG_DIRECTORY}/node.pem`;
  const node = {
    // A pod takes the name of its Kubernetes node.
    ...(kubernetes === undefined ? { id } : { csi: true, 'kubelet-dir': kubernetes.kubeletDir }),
    data: DATA_DIRECTORY,
    http: listen(httpPort),
    peer: listen(peerPort),
    ...(isName && {
      'http-advertise': `${host}:${httpPort}`,
      'peer-advertise': `${host}:${peerPort}`,
    }),
    ...(allowed.length > 0 && { 'http-allow-host': allowed }),
    join: joined.map((one) => formatAddress({ host: one.host, port: peerPort })),
    ...(isFounder && { 'bootstrap-expect': joined.length }),
    ...(isWitness && { role: 'witness' }),
    ...(hasContainers && { 'volume-plugin': PLUGIN_SOCKET }),
    ...(restoreFrom !== undefined && { 'restore-from': restoreFrom, 'restore-required': true }),
  };
  const security = {
    auth: `${CONFIG_DIRECTORY}/users.json`,
    'cluster-secret-file': `${CONFIG_DIRECTORY}/cluster-secret`,
    'http-cert': pem,
    'http-key': pem,
    'peer-cert': pem,
    'peer-key': pem,
    'peer-ca': `${CONFIG_DIRECTORY}/ca.crt`,
    'peer-verify-client': true,
    'peer-verify-common-name': NODE_NAME,
  };
  const run = application && {
    volume: application.volume,
    ...(application.proxy.length > 0 && {
      proxy: application.proxy.flatMap((route) => routesFor(route, listen)),
    }),
    ...(application.health !== null && { health: application.health }),
    ...(appUser !== null && { 'run-as': appUser.name, 'app-env': `${CONFIG_DIRECTORY}/app.env` }),
    'active-listen': listen(ACTIVE_PORT),
    'stop-timeout': '30s',
  };
  const sections = [node, security, run]
    .filter((one) => one !== null)
    .map((one) => stringify(one).trim());
  return sections.join('\n\n');
}

/** A port alone is on the machine's address, and on localhost. */
function routesFor(route: string, listen: (port: number) => string): readonly string[] {
  const [, port, target] = /^(\d+)=(.*)/s.exec(route) ?? [];
  if (port === undefined) return [route];
  const own = listen(Number(port));
  const all = isWildcard(own) || isLoopback(own) ? [own] : [own, `127.0.0.1:${port}`];
  return all.map((address) => `${address}=${target}`);
}
