import { createPrivateKey, randomBytes, X509Certificate } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';

import { RENEW_MS } from '../../base/net/certificate-renewal.ts';
import { messageOf } from '../../base/pure/errors.ts';
import { shellWord } from '../../base/pure/shell-word.ts';
import { hashPassword } from '../../cluster/users/password.ts';
import { EXCLUDED_LABEL } from '../../volume/kubernetes/names.ts';
import { kebabCase } from '../options/table.ts';
import { archiveContentOf } from './archive-content.ts';
import { certifyAuthority, DAY_MS, generateKey, type Signer } from './certificates.ts';
import { clientFiles } from './client-files.ts';
import { withCommonOptions } from './common-options.ts';
import { executableFiles } from './executable.ts';
import { type ClusterRecord, type FolderFiles, readFolder, writeFolder } from './folder.ts';
import { MANIFEST, manifestFiles } from './kubernetes/manifest.ts';
import { checkPlatform, foundedOnKubernetes, installedOf, withPods } from './kubernetes/plan.ts';
import {
  hostOf,
  initError,
  type InitRequest,
  isGiven,
  layoutOf,
  planMachines,
  type PlannedMachine,
} from './layout.ts';
import { setUpFiles, type Signing, updateFiles } from './machine-files.ts';

const ONLY_AT_FIRST = [
  'httpPort',
  'peerPort',
  'containers',
  'appUser',
  'appIds',
  'runAs',
  'volume',
  'proxy',
  'health',
  'workdir',
] as const;

/** Without machines, each of these makes an update. */
const ALSO_LATER = [
  'options',
  'archive',
  'passEnv',
  'appEnv',
  'executable',
  'image',
  'kubeletDir',
] as const;

const INCLUDE_MACHINES =
  'Then, for each new machine that Kubernetes had before:\n' +
  `  kubectl label node NAME ${EXCLUDED_LABEL}-`;

const SHARED_USER =
  "Without --app-user, the application can read the node's secrets, and needs user namespaces.";

/**
 * `quorlite init`: writes one new folder, and returns the lines to print.
 *
 * @throws {QuorliteError} `configuration`; nothing is written then
 */
export async function init(request: InitRequest): Promise<readonly string[]> {
  const { add, forget, renew, newSecret, dropOldSecret } = request;
  const isUpdate = add || renew || newSecret || dropOldSecret || forget.length > 0;
  if (request.restore && isUpdate)
    throw initError('--restore replaces all machines. Make other changes afterwards');
  if (request.restore) return await restore(request);
  const changesOptions =
    ALSO_LATER.some((name) => isGiven(request[name])) && request.hosts.length === 0;
  return isUpdate || changesOptions ? update(request) : await create(request);
}

async function create(request: InitRequest): Promise<readonly string[]> {
  const { dir, days } = request;
  const machines = planMachines(request, [], 0);
  checkPlatform(request, { isKubernetes: request.kubernetes, machines });
  const layout = layoutOf(request);
  if (existsSync(dir))
    throw initError(
      `${dir} exists. Use --add, --renew or --restore for its cluster, or give a new --dir`,
    );
  const signer = { name: `quorlite-${randomText(8)}`, key: generateKey() };
  const admin = randomText(16);
  const prometheus = randomText(16);
  const bare: ClusterRecord = {
    format: 2,
    name: signer.name,
    layout,
    options: {},
    keepsArchive: false,
    variables: {},
    appEnv: layout.appUser === null ? null : '',
    machines,
    idsUsed: machines.length,
    secrets: [randomText(32)],
    ca: certifyAuthority(signer),
    users: [
      { username: 'admin', password: await hashPassword(admin), perms: ['all'] },
      { username: 'prometheus', password: await hashPassword(prometheus), perms: ['status'] },
      { username: '*', perms: ['ready'] },
    ],
    ...(request.kubernetes && foundedOnKubernetes(signer.name)),
  };
  const record = withPods(withCommonOptions(bare, request), request, () => signer);
  const how = { signer, days, isFounder: true, executable: executableFiles(request.executable) };
  const files = {
    '.gitignore': '*\n',
    'ca.key': signer.key,
    'prometheus-password': `${prometheus}\n`,
    ...clientFiles(record, dir, admin),
    ...manifestFiles(record),
    ...inFolders(installedOf(record, machines), (one) => setUpFiles(record, one, how)),
  };
  writeFolder(dir, files, record);
  return [
    ...applyInstruction(dir, record),
    ...instructions(dir, installedOf(record, machines)),
    checkInstruction(dir),
    `Keep ${shown(dir)} safe, and off the machines: it has the CA's key and the passwords.`,
    ...newKeyNote(bare, record, dir),
    ...shapeWarning(record),
    ...(layout.application !== null && layout.appUser === null ? [SHARED_USER] : []),
  ];
}

async function restore(request: InitRequest): Promise<readonly string[]> {
  const { dir, days } = request;
  checkUpdate(request);
  const { record: before, next } = readFolder(dir);
  const isKubernetes = before.kubernetes !== undefined;
  const machines = planMachines({ ...request, kubernetes: isKubernetes }, [], before.idsUsed);
  checkPlatform(request, { isKubernetes, machines });
  const signer = readSigner(dir, before);
  const idsUsed = before.idsUsed + machines.length;
  const layout = withNames(before, request.name.map(hostOf));
  // The new secret keeps out an old machine that returns.
  const changed = { ...before, layout, machines, idsUsed, secrets: [randomText(32)] };
  const record = withPods(withCommonOptions(changed, request), request, () => signer);
  const { archive } = record.options;
  if (archive === undefined)
    throw initError('init knows no archive. Add --options with a file that sets archive');
  const { 'restore-from': _earlier, 'restore-required': _required, ...options } = record.options;
  const restoring = { ...record, options };
  const how = {
    signer,
    days,
    isFounder: true,
    restoreFrom: archive,
    executable: executableFiles(request.executable),
  };
  const files = {
    ...clientFiles(record, next, null),
    ...manifestFiles(record),
    ...inFolders(installedOf(record, machines), (one) => setUpFiles(restoring, one, how)),
  };
  const content = await archiveContentOf(record, archive);
  writeFolder(next, files, record);
  return [
    ...applyInstruction(next, record),
    ...instructions(next, installedOf(record, machines)),
    checkInstruction(next),
    ...droppedOptions(before, record),
    'These machines take the archive over, unless the old cluster still writes it. ' +
      `If that runs, delete ${shown(next)} instead.`,
    ...content,
  ];
}

function update(request: InitRequest): readonly string[] {
  const { dir, days, add, renew, newSecret, dropOldSecret } = request;
  checkUpdate(request);
  const { record: before, number, next } = readFolder(dir);
  const kept = without(before.machines, request.forget);
  const kubernetes = before.kubernetes !== undefined;
  const added = add ? planMachines({ ...request, kubernetes }, kept, before.idsUsed) : [];
  checkPlatform(request, { isKubernetes: kubernetes, machines: [...kept, ...added] });
  const signing = (): Signing => ({ signer: readSigner(dir, before), days });
  const caLeftMs = new X509Certificate(before.ca).validToDate.getTime() - Date.now();
  const extendsCa = renew && caLeftMs < days * DAY_MS + RENEW_MS.ca;
  const changesMachines = add || request.forget.length > 0;
  const names = request.name.map(hostOf);
  const changed = {
    ...before,
    layout: withNames(before, names),
    machines: [...kept, ...added],
    idsUsed: before.idsUsed + added.length,
    secrets: nextSecrets(before.secrets, request),
    ca: extendsCa ? certifyAuthority(signing().signer) : before.ca,
  };
  const record = withPods(withCommonOptions(changed, request), request, () => signing().signer);
  const executable = executableFiles(request.executable);
  const changes = {
    number,
    options: (request.options ?? request.archive) !== null,
    secret: newSecret || dropOldSecret,
    variables: request.passEnv.length > 0,
    appEnv: request.appEnv !== null,
    certificate: renew ? signing() : null,
    names,
    executable: add || request.executable === null ? null : executable,
    peers: before.machines.length === 1 ? added : [],
  };
  const files = {
    ...(extendsCa && { 'ca.crt': record.ca }),
    ...(changesMachines && clientFiles(record, next, null)),
    ...manifestFiles(record),
    ...inFolders(installedOf(record, kept), (one) => updateFiles(record, one, changes)),
    ...inFolders(installedOf(record, added), (one) =>
      setUpFiles(record, one, { ...signing(), executable, isFounder: false }),
    ),
  };
  const updated = kept.filter(({ id }) => `${id}/install` in files);
  writeFolder(next, files, record);
  return [
    ...request.forget.map((id) => `Later updates leave ${id} out.`),
    ...applyInstruction(next, record),
    ...(kubernetes && request.hosts.length > 0 ? [INCLUDE_MACHINES] : []),
    ...instructions(next, [...updated, ...installedOf(record, added)]),
    ...(changesMachines ? [checkInstruction(next), ...shapeWarning(record)] : []),
    ...newKeyNote(before, record, next),
    ...droppedOptions(before, record),
    ...(newSecret ? ['When all machines have it, run init with --drop-old-secret.'] : []),
    ...(extendsCa ? [`The CA was extended. Give ${shown(next)}/ca.crt to all clients.`] : []),
  ];
}

function checkUpdate(request: InitRequest): void {
  const fixed = ONLY_AT_FIRST.find((name) => isGiven(request[name]));
  if (fixed !== undefined || request.command.length > 0) {
    const what = fixed === undefined ? 'a command' : `--${kebabCase(fixed)}`;
    throw initError(`${what} is only for a new cluster. Edit the files on the machines`);
  }
  if (!request.add && !request.restore && (request.hosts.length > 0 || request.witness !== null))
    throw initError('an update is for all machines. Give addresses only with --add');
  if (request.name.length > 0 && !request.renew && !request.restore)
    throw initError('a new --name needs new certificates. Add --renew');
  if (request.newSecret && request.dropOldSecret)
    throw initError('install the new secret on all machines before you use --drop-old-secret');
}

function withNames({ layout }: ClusterRecord, names: readonly string[]): ClusterRecord['layout'] {
  return { ...layout, names: [...new Set([...layout.names, ...names])] };
}

function without(machines: readonly PlannedMachine[], ids: readonly string[]): PlannedMachine[] {
  const known = machines.map(({ id }) => id);
  const unknown = ids.find((id) => !known.includes(id));
  if (unknown !== undefined) throw initError(`${unknown} is none of ${known.join(', ')}`);
  const kept = machines.filter(({ id }) => !ids.includes(id));
  if (kept.every(({ isWitness }) => isWitness))
    throw initError('no machine with data would be left. Use --restore, or make a new cluster');
  return kept;
}

function nextSecrets(secrets: readonly string[], request: InitRequest): readonly string[] {
  if (request.newSecret) {
    if (secrets.length > 1) throw initError('finish the last change with --drop-old-secret first');
    return [randomText(32), ...secrets];
  }
  if (!request.dropOldSecret) return secrets;
  if (secrets.length === 1) throw initError('there is no old secret. Begin with --new-secret');
  return secrets.slice(0, 1);
}

function readSigner(directory: string, { name, ca }: ClusterRecord): Signer {
  const file = path.join(directory, 'ca.key');
  try {
    const key = readFileSync(file, 'utf8');
    if (new X509Certificate(ca).checkPrivateKey(createPrivateKey(key))) return { name, key };
  } catch (error) {
    throw initError(`put the CA's key back at ${file} (${messageOf(error)})`);
  }
  throw initError(`${file} is the key of another CA. Restore it from your backup`);
}

function inFolders(
  machines: readonly PlannedMachine[],
  filesOf: (machine: PlannedMachine) => FolderFiles,
): FolderFiles {
  const files: Record<string, FolderFiles[string]> = {};
  for (const machine of machines)
    for (const [name, text] of Object.entries(filesOf(machine)))
      files[`${machine.id}/${name}`] = text;
  return files;
}

function instructions(directory: string, machines: readonly PlannedMachine[]): readonly string[] {
  if (machines.length === 0) return [];
  return [
    'Copy each folder to its machine, and run its script `install` there as root:',
    ...machines.map(
      ({ id, host, isWitness }) =>
        `  ${shown(path.join(directory, id))}  ${host}${isWitness ? '  (witness)' : ''}`,
    ),
  ];
}

function applyInstruction(directory: string, { kubernetes }: ClusterRecord): readonly string[] {
  if (kubernetes === undefined) return [];
  return [
    `When the machines can get the image ${kubernetes.image}, run:`,
    `  kubectl apply -f ${shown(path.join(directory, MANIFEST))}`,
  ];
}

function checkInstruction(directory: string): string {
  const file = shown(path.join(directory, 'client.env'));
  return `Then check the cluster: . ${file} && quorlite status`;
}

function newKeyNote(
  before: ClusterRecord,
  after: ClusterRecord,
  directory: string,
): readonly string[] {
  if (!after.keepsArchive || before.options['archive-key'] === after.options['archive-key'])
    return [];
  return [`Back up ${shown(directory)}: its cluster.json has the archive's key.`];
}

function shapeWarning({ machines, options }: ClusterRecord): readonly string[] {
  if (machines.length > 2) return [];
  if (machines.length === 2)
    return ['Warning: two machines stop when either fails. Add a third, which can be a --witness.'];
  return 'archive' in options
    ? ['If this one machine is lost, init --restore continues from the archive.']
    : ['Warning: the data is lost with this one machine. Give --archive, or add two machines.'];
}

function droppedOptions(before: ClusterRecord, after: ClusterRecord): readonly string[] {
  const keys = Object.keys(before.options).filter((key) => !(key in after.options));
  return keys.map((key) => `Warning: this removes ${key}, which the file of --options lacks.`);
}

function shown(file: string): string {
  const relative = path.relative('.', file);
  return shellWord(relative.startsWith('..') ? file : relative);
}

function randomText(bytes: number): string {
  return randomBytes(bytes).toString('hex');
}
