/** What the folder of one machine has, at first and in an update. */

import { isIP } from 'node:net';

import { formatAddress } from '../../base/pure/address.ts';
import { kebabCase, SHARED_PREFIX } from '../options/table.ts';
import { serveOptions } from '../serve/options.ts';
import { certifyNode, type Signer } from './certificates.ts';
import { commonSectionOf, configurationOf } from './configuration.ts';
import type { ClusterRecord, FirstStart, FolderFiles } from './folder.ts';
import { setUpScript, updateScript, type UpdateStep } from './install-script.ts';
import type { PlannedMachine } from './layout.ts';
import {
  archiveStep,
  extendListStep,
  MERGE_OPTIONS,
  MERGE_VARIABLES,
  OPTIONS_FILE,
  PUT_EXECUTABLE,
} from './script-steps.ts';
import { archiveUnitOf, unitOf } from './unit.ts';

/** What signs the certificates of one run, and for how long. */
export interface Signing {
  readonly signer: Signer;
  readonly days: number;
}

/** What an update changes on the present machines. */
export interface MachineChanges {
  readonly number: number;
  readonly options: boolean;
  readonly secret: boolean;
  readonly variables: boolean;
  readonly appEnv: boolean;
  readonly certificate: Signing | null;
  /** The certificate's new names. */
  readonly names: readonly string[];
  readonly executable: FolderFiles | null;
  /** The first peers of a machine that was alone. */
  readonly peers: readonly PlannedMachine[];
}

/** A step of an update, with the files that it installs. */
interface Change extends UpdateStep {
  readonly files: FolderFiles;
}

/** Without this, the machine would create a second cluster if it lost its data. */
const STOP_FOUNDING = `sed '/^bootstrap-expect *=/d' "$etc/quorlite.toml" > quorlite.toml
put quorlite.toml`;

/** Returns the files of a new machine. */
export function setUpFiles(
  cluster: ClusterRecord,
  machine: PlannedMachine,
  how: Signing & FirstStart & { readonly executable: FolderFiles },
): FolderFiles {
  const record = recordFor(cluster, machine);
  const start = machine.isWitness ? { isFounder: false } : how;
  const files = {
    'quorlite.toml': configurationOf(record, machine, start),
    'quorlite.service': unitOf(record.layout),
    ...userFiles(record),
    ...(!machine.isWitness && { 'archive.conf': archiveUnitOf(record) }),
    ...(record.appEnv !== null && { 'app.env': record.appEnv }),
    ...(Object.keys(record.variables).length > 0 && variableFiles(record)),
    ...secretFiles(record),
    ...certificateFiles(record, machine, how),
    ...how.executable,
  };
  return { ...files, install: setUpScript(record, machine, Object.keys(files)) };
}

/** Returns the files of an update. There are none if nothing changes on that machine. */
export function updateFiles(
  cluster: ClusterRecord,
  machine: PlannedMachine,
  changes: MachineChanges,
): FolderFiles {
  const record = recordFor(cluster, machine);
  const steps = [...changesOf(record, machine, changes)];
  if (steps.length === 0) return {};
  return {
    ...Object.fromEntries(steps.flatMap(({ files }) => Object.entries(files))),
    install: updateScript(record, machine, { number: changes.number, steps }),
  };
}

function* changesOf(
  record: ClusterRecord,
  machine: PlannedMachine,
  changes: MachineChanges,
): Iterable<Change> {
  const { certificate, executable, peers } = changes;
  const atRestart = (subject: string, files: FolderFiles, ...lines: string[]): Change => ({
    subject,
    files,
    script: lines.join('\n'),
    needsRestart: true,
  });
  const atOnce: typeof atRestart = (...parts) => ({ ...atRestart(...parts), needsRestart: false });
  if (executable !== null) yield atRestart('executable', executable, PUT_EXECUTABLE);
  if (changes.options)
    yield atRestart('options', { [OPTIONS_FILE]: commonSectionOf(record.options) }, MERGE_OPTIONS);
  if (changes.options && !machine.isWitness) {
    const files = { 'archive.conf': archiveUnitOf(record) };
    yield atRestart('archive', files, archiveStep(record), 'systemctl daemon-reload');
  }
  if (changes.variables && Object.keys(record.variables).length > 0)
    yield atRestart('variables', variableFiles(record), MERGE_VARIABLES);
  if (changes.appEnv && record.appEnv !== null)
    yield atRestart('app.env', { 'app.env': record.appEnv }, 'put app.env');
  if (certificate !== null) {
    const files = certificateFiles(record, machine, certificate);
    yield atOnce('certificate', files, 'put ca.crt', 'put node.pem');
  }
  for (const name of changes.names.filter((one) => isIP(one) === 0))
    yield atRestart('names', {}, extendListStep('http-allow-host', name));
  if (changes.secret) yield atOnce('secret', secretFiles(record), 'put cluster-secret');
  if (peers.length === 0) return;
  const joined = peers.map(({ host }) => formatAddress({ host, port: record.layout.peerPort }));
  yield atOnce('peers', {}, STOP_FOUNDING, ...joined.map((one) => extendListStep('join', one)));
}

/** A witness runs `serve`, and gets neither the application nor the keys of a bucket. */
function recordFor(record: ClusterRecord, { isWitness }: PlannedMachine): ClusterRecord {
  if (!isWitness) return record;
  const keys = Object.keys(serveOptions).map(kebabCase);
  const options = Object.entries(record.options).filter(([key]) => keys.includes(key));
  const variables = Object.entries(record.variables).filter(([name]) =>
    name.startsWith(SHARED_PREFIX),
  );
  const { kubernetes: _outside, ...installed } = record;
  return {
    ...installed,
    variables: Object.fromEntries(variables),
    layout: { ...record.layout, application: null, appUser: null, hasContainers: false },
    options: Object.fromEntries(options),
    appEnv: null,
  };
}

function variableFiles({ variables }: ClusterRecord): FolderFiles {
  const lines = Object.entries(variables).map(
    ([name, value]) => `${name}="${value.replaceAll(/["\\$`]/g, String.raw`\$&`)}"\n`,
  );
  return { 'node.env': lines.join('') };
}

/** Returns the file of users. */
export function userFiles({ users }: ClusterRecord): Readonly<Record<string, string>> {
  return { 'users.json': `${JSON.stringify(users, null, 2)}\n` };
}

/** Returns the file of the cluster secret. */
export function secretFiles({ secrets }: ClusterRecord): Readonly<Record<string, string>> {
  return { 'cluster-secret': `${secrets.join('\n')}\n` };
}

function certificateFiles(
  { ca, layout }: ClusterRecord,
  { host }: PlannedMachine,
  { signer, days }: Signing,
): FolderFiles {
  return { 'ca.crt': ca, 'node.pem': certifyNode(signer, [host, ...layout.names], days) };
}
