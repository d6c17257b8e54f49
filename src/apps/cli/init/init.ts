import { createPrivateKey, randomBytes, X509Certificate } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';

import { RENEW_MS } from '../../../base/net/certificate-watch.ts';
import { formatAddress } from '../../../base/pure/address.ts';
import { messageOf } from '../../../base/pure/errors.ts';
import { hashPassword } from '../../../cluster/users/password.ts';
import { kebabCase } from '../options/table.ts';
import { certifyAuthority, certifyNode, DAY_MS, generateKey, type Signer } from './certificates.ts';
import { withCommonOptions } from './common-options.ts';
import { commonSectionOf, configurationOf, type FirstStart } from './configuration.ts';
import { type ClusterRecord, type FileTexts, readFolder, writeFolder } from './folder.ts';
import { OPTIONS_FILE, setUpScript, shellWord, updateScript } from './install-script.ts';
import {
  initError,
  type InitRequest,
  layoutOf,
  planMachines,
  type PlannedMachine,
} from './layout.ts';
import { unitOf } from './unit.ts';

/** What signs the certificates of one run, and for how long. */
interface Signing {
  readonly signer: Signer;
  readonly days: number;
}

const ONLY_AT_FIRST = [
  'httpPort',
  'peerPort',
  'name',
  'runAs',
  'volume',
  'proxy',
  'health',
  'workdir',
] as const;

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
  if (request.restore) return restore(request);
  const changesOptions = request.options !== null && request.hosts.length === 0;
  return isUpdate || changesOptions ? update(request) : await create(request);
}

async function create(request: InitRequest): Promise<readonly string[]> {
  const { dir, days } = request;
  const machines = planMachines(request.hosts, [], 0);
  const layout = layoutOf(request);
  if (existsSync(dir))
    throw initError(
      `${dir} exists. Use --add, --renew or --restore for its cluster, or give a new --dir`,
    );
  const signer = { name: `quorlite-${randomText(8)}`, key: generateKey() };
  const admin = randomText(16);
  const prometheus = randomText(16);
  const bare: ClusterRecord = {
    format: 1,
    name: signer.name,
    layout,
    options: {},
    machines,
    idsUsed: machines.length,
    secrets: [randomText(32)],
    ca: certifyAuthority(signer),
    users: [
      { username: 'admin', password: await hashPassword(admin), perms: ['all'] },
      { username: 'prometheus', password: await hashPassword(prometheus), perms: ['status'] },
      { username: '*', perms: ['ready'] },
    ],
  };
  const record = withCommonOptions(bare, request.options);
  const files = {
    '.gitignore': '*\n',
    'ca.key': signer.key,
    'ca.crt': record.ca,
    'prometheus-password': `${prometheus}\n`,
    'client.env': `${clientVariables(record, dir)}export QUORLITE_USER=admin:${admin}\n`,
    ...inFolders(machines, (one) => setUpFiles(record, one, { signer, days, isFounder: true })),
  };
  writeFolder(dir, files, record);
  return [
    ...instructions(dir, machines),
    checkInstruction(dir),
    `Keep ${shown(dir)} safe, and off the machines: it has the CA's key and the passwords.`,
    ...(machines.length < 3 ? ['Warning: a cluster needs three machines to survive a loss.'] : []),
  ];
}

function restore(request: InitRequest): readonly string[] {
  const { dir, days } = request;
  checkUpdate(request);
  const { record: before, next } = readFolder(dir);
  const machines = planMachines(request.hosts, [], before.idsUsed);
  const idsUsed = before.idsUsed + machines.length;
  // The new secret keeps out an old machine that returns.
  const changed = { ...before, machines, idsUsed, secrets: [randomText(32)] };
  const record = withCommonOptions(changed, request.options);
  const { archive } = record.options;
  if (archive === undefined)
    throw initError('init knows no archive. Add --options with a file that sets archive');
  const { 'restore-from': _earlier, ...options } = record.options;
  const restoring = { ...record, options };
  const how = { signer: readSigner(dir, before), days, isFounder: true, restoreFrom: archive };
  const files = {
    ...clientFiles(record, { dir, next }),
    ...inFolders(machines, (one) => setUpFiles(restoring, one, how)),
  };
  writeFolder(next, files, record);
  return [
    ...instructions(next, machines),
    checkInstruction(next),
    ...droppedOptions(before, record),
    'These machines take the archive over. ' +
      `If the old cluster still runs, delete ${shown(next)} instead.`,
  ];
}

function update(request: InitRequest): readonly string[] {
  const { dir, days, add, renew, newSecret, dropOldSecret } = request;
  checkUpdate(request);
  const { record: before, next } = readFolder(dir);
  const kept = without(before.machines, request.forget);
  const added = add ? planMachines(request.hosts, kept, before.idsUsed) : [];
  const signing = (): Signing => ({ signer: readSigner(dir, before), days });
  const caLeftMs = new X509Certificate(before.ca).validToDate.getTime() - Date.now();
  const extendsCa = renew && caLeftMs < days * DAY_MS + RENEW_MS.ca;
  const changesOptions = request.options !== null;
  const changesMachines = add || request.forget.length > 0;
  const record = {
    ...withCommonOptions(before, request.options),
    machines: [...kept, ...added],
    idsUsed: before.idsUsed + added.length,
    secrets: nextSecrets(before.secrets, request),
    ca: extendsCa ? certifyAuthority(signing().signer) : before.ca,
  };
  const updateFiles = (machine: PlannedMachine): FileTexts => {
    const changed = {
      ...(changesOptions && { [OPTIONS_FILE]: commonSectionOf(record.options) }),
      ...(renew && certificateFiles(record, machine, signing())),
      ...((newSecret || dropOldSecret) && secretFiles(record)),
    };
    return { ...changed, install: updateScript(record, machine, Object.keys(changed)) };
  };
  const updated = renew || newSecret || dropOldSecret || changesOptions ? kept : [];
  const files = {
    ...(extendsCa && { 'ca.crt': record.ca }),
    ...(changesMachines && clientFiles(record, { dir, next })),
    ...inFolders(updated, updateFiles),
    ...inFolders(added, (one) => setUpFiles(record, one, { ...signing(), isFounder: false })),
  };
  writeFolder(next, files, record);
  return [
    ...request.forget.map((id) => `Later updates leave ${id} out.`),
    ...instructions(next, [...updated, ...added]),
    ...(changesMachines ? [checkInstruction(next)] : []),
    ...droppedOptions(before, record),
    ...(newSecret ? ['When all machines have it, run init with --drop-old-secret.'] : []),
    ...(extendsCa ? [`The CA was extended. Give ${shown(next)}/ca.crt to all clients.`] : []),
  ];
}

function checkUpdate(request: InitRequest): void {
  const fixed = ONLY_AT_FIRST.find((name) => String(request[name] ?? '') !== '');
  if (fixed !== undefined || request.command.length > 0) {
    const what = fixed === undefined ? 'a command' : `--${kebabCase(fixed)}`;
    throw initError(`${what} is only for a new cluster. Edit the files on the machines`);
  }
  if (!request.add && !request.restore && request.hosts.length > 0)
    throw initError('an update is for all machines. Give addresses only with --add');
  if (request.newSecret && request.dropOldSecret)
    throw initError('install the new secret on all machines before you use --drop-old-secret');
}

function without(machines: readonly PlannedMachine[], ids: readonly string[]): PlannedMachine[] {
  const known = machines.map(({ id }) => id);
  const unknown = ids.find((id) => !known.includes(id));
  if (unknown !== undefined) throw initError(`${unknown} is none of ${known.join(', ')}`);
  const kept = machines.filter(({ id }) => !ids.includes(id));
  if (kept.length === 0) throw initError('no machine would be left. Make a new cluster instead');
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

function setUpFiles(
  record: ClusterRecord,
  machine: PlannedMachine,
  how: Signing & FirstStart,
): FileTexts {
  return {
    'quorlite.toml': configurationOf(record, machine, how),
    'quorlite.service': unitOf(record.layout),
    'users.json': `${JSON.stringify(record.users, null, 2)}\n`,
    ...secretFiles(record),
    ...certificateFiles(record, machine, how),
    install: setUpScript(record, machine),
  };
}

/** Returns the clients' files of an update. The password stays in the first `client.env`. */
function clientFiles(
  record: ClusterRecord,
  { dir, next }: { readonly dir: string; readonly next: string },
): FileTexts {
  const first = shellWord(path.join(dir, 'client.env'));
  return { 'ca.crt': record.ca, 'client.env': `. ${first}\n${clientVariables(record, next)}` };
}

function clientVariables({ machines, layout }: ClusterRecord, directory: string): string {
  const urls = machines.map(
    ({ host }) => `https://${formatAddress({ host, port: layout.httpPort })}`,
  );
  return (
    `export QUORLITE_URL=${shellWord(urls.join())}\n` +
    `export QUORLITE_CA=${shellWord(path.join(directory, 'ca.crt'))}\n`
  );
}

function secretFiles({ secrets }: ClusterRecord): FileTexts {
  return { 'cluster-secret': `${secrets.join('\n')}\n` };
}

function certificateFiles(
  { ca, layout }: ClusterRecord,
  { host }: PlannedMachine,
  { signer, days }: Signing,
): FileTexts {
  return { 'ca.crt': ca, 'node.pem': certifyNode(signer, [host, ...layout.names], days) };
}

function inFolders(
  machines: readonly PlannedMachine[],
  filesOf: (machine: PlannedMachine) => FileTexts,
): FileTexts {
  const files: Record<string, string> = {};
  for (const machine of machines)
    for (const [name, text] of Object.entries(filesOf(machine)))
      files[`${machine.id}/${name}`] = text;
  return files;
}

function instructions(directory: string, machines: readonly PlannedMachine[]): readonly string[] {
  if (machines.length === 0) return [];
  return [
    'Copy each folder to its machine, and run its script `install` there as root:',
    ...machines.map(({ id, host }) => `  ${shown(path.join(directory, id))}  ${host}`),
  ];
}

function checkInstruction(directory: string): string {
  const file = shown(path.join(directory, 'client.env'));
  return `Then check the cluster: . ${file} && quorlite status`;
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
