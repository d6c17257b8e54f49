import { spawnSync } from 'node:child_process';
import { accessSync, constants, existsSync, statSync } from 'node:fs';
import path from 'node:path';

import {
  checkInstalled,
  checkPermitted,
  readVersion,
} from '../../application/launch/inspection.ts';
import { accountToRunAs, readProfile } from '../../application/launch/profile/profile.ts';
import { routesOf } from '../../application/proxy/routes.ts';
import { accountOf } from '../../base/disk/account.ts';
import { bytesOfAmount } from '../../base/disk/free-space.ts';
import { NodeDisk } from '../../base/disk/node-disk.ts';
import {
  type CertificateFiles,
  CredentialStore,
  dateProblem,
} from '../../base/net/tls-credentials.ts';
import { silentLogger } from '../../base/pure/logger.ts';
import { fileOperand, sh } from '../../base/pure/sh.ts';
import { VERSION } from '../../base/pure/version.ts';
import { ArchiveService } from '../../cluster/archive/service.ts';
import { AutoBackups } from '../../cluster/backups/auto-backups.ts';
import { readCdcConfig } from '../../cluster/sinks/cdc-config.ts';
import { readAuthFile } from '../../cluster/users/auth-file.ts';
import { readTokenKeys } from '../../cluster/users/token-keys.ts';
import { checkSettings } from '../../node/check.ts';
import { discoveryOf } from '../../node/discovery.ts';
import { defaultKeepFree, nearestExisting } from '../../node/keep-free.ts';
import { findCgroupMoves } from '../../process/watchdog-cgroup.ts';
import { readIdentification } from '../../replication/journal/directory.ts';
import { processorObstacle } from '../../sqlite/wasm/processor.ts';
import { findCommandMountSetup } from '../../volume/mount/mount-setup.ts';
import { isMounted } from '../../volume/mount/mounts.ts';
import { checkedVolumes } from '../../volume/mount/volume-options.ts';
import { measureSyncs } from '../bench/syncs.ts';
import { addressSpaceLimit, foreignFile } from '../obstacles.ts';
import { ownFilesOf } from '../options/own-files.ts';
import { EXPOSED_REMEDY, exposedPaths } from '../run-command/exposed-paths.ts';
import { checkOptionConflicts } from '../run-command/option-conflicts.ts';
import { type RunOptions, runOptions } from '../run-command/options.ts';
import { rehearseProxy } from '../run-command/proxy.ts';
import type { ServeOptions } from '../serve/options.ts';
import { secretsOf } from '../serve/secrets.ts';
import { FLAGS, settingsOf } from '../serve/serve.ts';
import { checkAddresses } from './addresses.ts';
import { judgeCgroup } from './cgroup.ts';
import { attempt, type Finding, judge } from './finding.ts';
import { judgeEnd, judgeSpace, judgeSync } from './machine.ts';
import type { NodeCheckOptions } from './options.ts';

/** With less address space, a node may not even open its first databases and threads. */
const ADDRESS_SPACE_BYTES_MIN = 8 * 2 ** 30;
const TIMEDATECTL_MS = 5000;

/** `quorlite doctor node`: checks this machine and the options without starting a node. */
export async function checkNode(
  options: NodeCheckOptions,
  words: readonly string[],
): Promise<readonly Finding[]> {
  const steps = [
    ['configuration', checkOptions, 'Correct the reported option or file, and check again.'],
    ['data', checkData, 'Check the permissions of --data, and which quorlite version wrote to it.'],
    ['disk', checkDisk, 'Set --data to a directory that has free space and is writable.'],
    ['volume', checkMount, 'Give this user the right to mount, or leave out --volume.'],
    [
      'proxy',
      checkProxy,
      'Change --proxy, or use `quorlite doctor cluster` if the node is running.',
    ],
    [
      'application',
      () => checkCommand(options, words),
      "Correct that, and check again in the application's working directory.",
    ],
  ] as const;
  const findings = [judge('version', `quorlite ${VERSION} runs on Node.js ${process.version}`)];
  for (const [check, run, advice] of steps) {
    findings.push(...(await attempt({ level: 'error', check, advice }, () => run(options))));
  }
  return [
    ...findings,
    ...checkProcessor(),
    ...checkAddressSpace(),
    checkClock(),
    ...(await checkAddresses(options)),
  ];
}

/** Validates the options and the files they name, using the same code as a starting node. */
function checkOptions(options: ServeOptions): readonly Finding[] {
  const { auth, jwtKey, cdcConfig, functions, syncDelay } = options;
  const settings = settingsOf(options, silentLogger);
  checkSettings(settings, FLAGS);
  const users: Finding[] = [];
  const warn = (text: string): void =>
    void users.push(judge('users', text, [true, 'warning', 'Correct the file of --auth.']));
  if (auth !== null) readAuthFile(auth, warn);
  if (jwtKey !== null) readTokenKeys(jwtKey);
  if (cdcConfig !== null) readCdcConfig(cdcConfig, process.env);
  if (functions !== null) accessSync(functions, constants.R_OK);
  void new AutoBackups(settings, process.env);
  void new ArchiveService(settings);
  discoveryOf(settings);
  const certificates = [settings.tls, settings.http?.tls ?? null].filter((tls) => tls !== null);
  return [
    judge('configuration', 'The options and the files they name are valid', [
      syncDelay > 0,
      'warning',
      'Remove --sync-delay: it slows every write down.',
    ]),
    ...users,
    ...checkSecrets(options),
    ...checkCertificates(certificates),
  ];
}

async function checkMount({
  volume,
  volumePlugin,
  csi,
  hostname,
}: RunOptions): Promise<readonly Finding[]> {
  if (volume.length === 0 && volumePlugin === null && !csi) return [];
  const { isPrivate, usesFusermount } = await findCommandMountSetup(hostname);
  const cgroup = judgeCgroup(await findCgroupMoves(), { isRoot: process.geteuid?.() === 0 });
  if (usesFusermount) return [judge('volume', 'A volume can be mounted with fusermount3'), cgroup];
  const viewers = isPrivate ? 'only the command' : 'the whole machine';
  return [judge('volume', `A volume can be mounted, and ${viewers} will see it`), cgroup];
}

async function checkProxy(options: NodeCheckOptions): Promise<readonly Finding[]> {
  if (options.running || options.proxy.length === 0) return [];
  await rehearseProxy(options, settingsOf(options, silentLogger));
  return routesOf(options).map(({ listen }) => judge('proxy', `--proxy ${listen} is available`));
}

async function checkCommand(
  options: RunOptions,
  words: readonly string[],
): Promise<readonly Finding[]> {
  if (words.length > 0) checkOptionConflicts(options);
  const own = ownFilesOf(runOptions, options);
  // Without a command, the working directory need not be the application's.
  const given = words.length === 0 ? [] : checkedVolumes({ ...options, own });
  const account = await accountToRunAs(options.runAs);
  const profile = await readProfile(account, options.appEnv);
  if (options.appVersionFile !== null) await readVersion(options.appVersionFile);
  const exposed = exposedPaths(account, own, given).map((text) =>
    judge('application', text, [true, 'warning', `${EXPOSED_REMEDY}.`]),
  );
  if (words.length === 0) return exposed;
  // The node makes a missing folder at its start.
  const volumes = given.filter((one) => isMounted(one.path) || existsSync(one.path));
  await checkInstalled({ words, volumes, profile });
  await checkPermitted({ words, volumes, profile });
  return [judge('application', `${words[0]} is installed`), ...exposed];
}

function checkSecrets(options: ServeOptions): readonly Finding[] {
  const warnings: string[] = [];
  secretsOf(options, { ...silentLogger, warn: (text) => void warnings.push(text) });
  return warnings.map((text) =>
    judge('secret', text, [true, 'warning', 'See quorlite help tls.md.']),
  );
}

function checkCertificates(ports: readonly CertificateFiles[]): readonly Finding[] {
  const all = ports.flatMap((files) => new CredentialStore(files, silentLogger).current.required);
  const distinct = new Map(all.map((one) => [one.certificate.fingerprint256, one]));
  return [...distinct.values()].map(({ kind, file, certificate }) => {
    const problem = dateProblem(certificate);
    const end = certificate.validToDate.toISOString();
    if (problem === null) return judgeEnd({ name: file, file, kind, end });
    const advice = 'Replace the certificate, or correct the clock.';
    return judge('certificate', `${file} ${problem}`, [true, 'error', advice]);
  });
}

function checkProcessor(): readonly Finding[] {
  const obstacle = processorObstacle();
  if (obstacle === null) return [];
  const message = `No node can start: ${obstacle.problem}`;
  return [judge('version', message, [true, 'error', `${obstacle.remedy}.`])];
}

function checkAddressSpace(): readonly Finding[] {
  const limit = addressSpaceLimit();
  if (limit === null) return [];
  const level = limit.bytes < ADDRESS_SPACE_BYTES_MIN ? 'error' : 'warning';
  return [judge('memory', limit.problem, [true, level, `${limit.remedy}.`])];
}

function checkData({ data, id }: ServeOptions): readonly Finding[] {
  const foreign = foreignFile(data);
  if (foreign !== null) return [judge('data', foreign.problem, [true, 'error', foreign.remedy])];
  const file = path.join(data, 'quorlite.json');
  const stored = existsSync(file) ? readIdentification(new NodeDisk(), file) : null;
  if (stored === null || stored.hasLeft)
    return [judge('data', `${data} belongs to no cluster member: this node will start as new`)];
  const { nodeId, clone = null, formerCluster = null, successor = null } = stored;
  const isOpen = process.platform !== 'win32' && (statSync(data).mode & 0o001) !== 0;
  return [
    judge(
      'data',
      `${data} belongs to node ${nodeId}`,
      [
        id !== null && id !== nodeId,
        'error',
        `Use ${sh`--id ${nodeId}`}, or set --data to another directory.`,
      ],
      [
        successor !== null,
        'error',
        'Its cluster was replaced. Keep it, and see quorlite help recovery.md.',
      ],
      [
        formerCluster !== null,
        'error',
        'It has created a second cluster. See quorlite help clones.md.',
      ],
      [
        clone !== null,
        'warning',
        `It is a clone, and starts only at ${clone?.original}. See quorlite help clones.md.`,
      ],
      [
        isOpen,
        'warning',
        'All local users can read the data: run ' + sh`chmod 700 ${fileOperand(data)}`,
      ],
    ),
  ];
}

function checkDisk(options: ServeOptions): readonly Finding[] {
  const directory = nearestExisting(options.data);
  const disk = new NodeDisk();
  const keepFree = options.keepFree ?? defaultKeepFree(options);
  const keepFreeBytes = bytesOfAmount(disk, directory, keepFree);
  return [
    judgeSpace({ diskFreeBytes: accountOf(disk).freeBytes(directory), keepFreeBytes }),
    judgeSync(measureSyncs(directory).percentileMs(0.5)),
  ];
}

function checkClock(): Finding {
  const { status, stdout } = spawnSync('timedatectl', ['show', '--property=NTPSynchronized'], {
    encoding: 'utf8',
    timeout: TIMEDATECTL_MS,
  });
  if (status !== 0) {
    const advice = 'Start the node, then check the clocks of all nodes: `quorlite doctor cluster`.';
    return {
      level: 'unknown',
      check: 'clock',
      message: 'Cannot read the clock status from timedatectl',
      advice,
    };
  }
  const isSynchronized = stdout.includes('=yes');
  return judge('clock', `The clock is ${isSynchronized ? '' : 'not '}synchronized`, [
    !isSynchronized,
    'warning',
    'Run `timedatectl set-ntp true`, or install chrony.',
  ]);
}
