import { addAbortListener, once } from 'node:events';
import { flushCompileCache } from 'node:module';
import { isatty } from 'node:tty';
import { pathToFileURL } from 'node:url';

import { isLoopback } from '../../base/pure/address.ts';
import { messageOf, QuorliteError } from '../../base/pure/errors.ts';
import type { Logger } from '../../base/pure/logger.ts';
import { watchMemory } from '../../base/system/memory-watch.ts';
import { budgetBesideApplication, memoryShare, setMemoryBytes } from '../../base/system/memory.ts';
import { stderr, stdout } from '../../base/system/stdio.ts';
import { type AssembledNode, assembleNode } from '../../node/assemble.ts';
import { checkSettings, type OptionNames } from '../../node/check.ts';
import { NODE_DEFAULTS } from '../../node/defaults.ts';
import { defaultKeepFree } from '../../node/keep-free.ts';
import { startMounts } from '../../node/mount-service.ts';
import type { NodeSettings } from '../../node/node-settings.ts';
import { isFromFirstRelease } from '../../node/upgrade/index.ts';
import { IdentityError } from '../../replication/host/identity/refusals.ts';
import { RemovedError } from '../../replication/host/membership/admission.ts';
import { DEFAULT_WRITE_QUEUE } from '../../sqlite/request/write-queue-options.ts';
import { describeFailure, withNodeRemedy, withRemedy } from '../failure.ts';
import { unblock } from '../log-output.ts';
import { createLogger } from '../logger.ts';
import { isInstalledConfig } from '../machine/installed.ts';
import { foreignFile } from '../obstacles.ts';
import { ownFilesOf } from '../options/own-files.ts';
import { SUPERVISED_VARIABLE } from '../processes.ts';
import { disablePretenuring, limitNewSpace, limitOldSpace } from './heap.ts';
import { type ServeOptions, serveOptions } from './options.ts';
import { secretsOf } from './secrets.ts';
import { ServiceManager } from './service-manager.ts';
import { httpTlsOf, peerTlsOf } from './tls.ts';

/** The exit code when the node stops without being asked to (EX_SOFTWARE in sysexits.h). */
const STOPPED_ITSELF = 70;

/** The exit code of a node that cannot be a member. A restart does not help (EX_CONFIG). */
const NO_MEMBER = 78;

/** The flag names to use in error messages. */
export const FLAGS: OptionNames = {
  httpAdvertise: '--http-advertise',
  peerAdvertise: '--peer-advertise',
  clusterSecret: '--cluster-secret-file',
  heartbeat: '--heartbeat',
  electionTimeout: '--election-timeout',
  auth: '--auth',
  jwtKey: '--jwt-key',
  allowAnonymous: '--allow-anonymous',
  httpVerifyClient: '--http-verify-client',
  peerVerifyClient: '--peer-verify-client',
  grpc: { httpAdvertise: '--grpc-advertise' },
};

/** `quorlite serve`: resolves with the exit code once the node has stopped. */
export async function serve(options: ServeOptions): Promise<number> {
  const logger = createLogger({ level: options.logLevel, format: options.logFormat });
  // Release 0.1 had no users. Its nodes must keep starting with their command line.
  const staysOpen =
    !options.allowAnonymous &&
    options.auth === null &&
    options.jwtKey === null &&
    !options.httpVerifyClient &&
    !isLoopback(options.http) &&
    options.grpc === null &&
    isFromFirstRelease(options.data);
  if (staysOpen) {
    logger.warn?.(
      `Anyone who reaches ${options.http} can read and change all data, as in release 0.1. ` +
        'Set --auth, or set --allow-anonymous to accept that',
    );
  }
  const settings = settingsOf(staysOpen ? { ...options, allowAnonymous: true } : options, logger);
  checkSettings(settings, FLAGS);
  return await runNode(settings, () => {});
}

/**
 * What runs beside a node. It must end when `signal` is aborted, whose reason is the name of the
 * signal that this process has got, if any. The node then stops. It returns the exit code.
 */
export type Companion = (node: AssembledNode, signal: AbortSignal) => Promise<number>;

/**
 * Starts a node, calls `onStarted`, and resolves with the exit code when the node has stopped. With
 * `leavesOnStop`, a node that was removed in its absence starts again as a new node.
 */
export async function runNode(
  settings: NodeSettings,
  onStarted: (node: AssembledNode) => void,
  companion: Companion | null = null,
): Promise<number> {
  unblock('stdout');
  exitWithParent();
  limitNewSpace();
  limitOldSpace();
  disablePretenuring();
  watchMemory(settings.logger);
  const asked = stopOnSignals();
  using manager = ServiceManager.find({ hasCommand: companion !== null, logger: settings.logger });
  asked.addEventListener('abort', () => manager?.onStopping());
  for (;;) {
    // The standard output belongs to the companion.
    const node = await startNode(settings, companion === null ? stdout : stderr);
    onStarted(node);
    manager?.follow(node);
    const reason = await accompany(node, withMounts(settings, companion ?? waitForSignal), asked);
    if (typeof reason === 'number') return reason;
    if (reason instanceof IdentityError) return giveUp(describeFailure(reason), NO_MEMBER);
    if (!(reason instanceof RemovedError))
      return giveUp(reason === null ? 'the node stopped' : describeFailure(withNodeRemedy(reason)));
    if (!settings.leavesOnStop) return giveUp(describeFailure(reason), NO_MEMBER);
    const removed = `Node ${node.id} was removed from the cluster`;
    if (!reason.wasAbsent) return giveUp(`${removed}. It joins as a new node at its next start`);
    settings.logger.warn?.(`${removed}. Deleting its data and joining as a new node`);
    await node.stop();
  }
}

/** Resolves with the exit code of `companion`, or with why the node has stopped first. */
async function accompany(
  node: AssembledNode,
  companion: Companion,
  asked: AbortSignal,
): Promise<number | Error | null> {
  const stopped = new AbortController();
  void node.stopped.then(() => stopped.abort());
  using _signal = addAbortListener(asked, () => node.application.jointStop?.onSignal());
  try {
    const code = await companion(node, AbortSignal.any([asked, stopped.signal]));
    if (stopped.signal.aborted && !asked.aborted) return await node.stopped;
    if (asked.aborted) await node.application.jointStop?.awaitHolders();
    await node.stop();
    return code;
  } catch (error) {
    await node.stop();
    throw error;
  }
}

/** Lets the node mount attached volumes. Their users end beside the companion, before the node. */
function withMounts(settings: NodeSettings, companion: Companion): Companion {
  return async (node, signal) => {
    await using _mounts = await startMounts(node, settings, signal);
    return await companion(node, signal);
  };
}

async function waitForSignal(_node: AssembledNode, signal: AbortSignal): Promise<number> {
  if (!signal.aborted) await once(signal, 'abort');
  return 0;
}

function giveUp(why: string, code = STOPPED_ITSELF): number {
  stderr.line(`quorlite: Cannot continue: ${why}`);
  return code;
}

async function startNode(settings: NodeSettings, output: typeof stdout): Promise<AssembledNode> {
  const node = await assembleNode(settings).catch((error: unknown) => {
    const isDenied = /EACCES|EPERM|readonly|unable to open/.test(messageOf(error));
    const found = isDenied ? foreignFile(settings.directory) : null;
    if (found === null) throw withNodeRemedy(error);
    throw withRemedy(QuorliteError.from(error, 'disk'), true, `${found.problem}. ${found.remedy}`);
  });
  output.line(
    `quorlite ${node.id} ${node.httpUrl === null ? 'runs' : `serves ${node.httpUrl}`} ` +
      `(peers on ${node.peerAddress}, data in ${settings.directory})`,
  );
  process.send?.({ kind: 'listening' });
  // Save Node.js's compile cache now. It is normally saved on exit, which SIGKILL would prevent.
  flushCompileCache();
  return node;
}

/** Converts the command-line options to node settings, and sets the process's memory budget. */
export function settingsOf(options: ServeOptions, logger: Logger): NodeSettings {
  checkJoinOptions(options);
  if (options.memory !== null) setMemoryBytes(options.memory);
  else if (options.volumePlugin !== null || options.csi) setMemoryBytes(budgetBesideApplication());
  return {
    directory: options.data,
    id: options.id,
    peerAddress: options.peer,
    peerAdvertise: options.peerAdvertise,
    join: options.join,
    bootstrapExpect: options.bootstrapExpect,
    transport: options.peerTransport,
    ...secretsOf(options, logger),
    role: options.role,
    zone: options.zone,
    copies: options.copies,
    scrubBytesPerSecond: options.scrubRate,
    scrubPauseMs: options.scrubPause,
    replaceAfterMs: options.replaceAfter,
    joinAs: null,
    joinTimeoutMs: options.joinTimeout,
    leavesOnStop: options.leaveOnStop,
    reapAfterMs: { voters: options.reapAfter, replicas: options.reapReplicasAfter },
    auth: options.auth,
    jwtKey: options.jwtKey ?? undefined,
    isInstalled: options.config !== null && isInstalledConfig(options.config),
    tls: peerTlsOf(options),
    functions: options.functions === null ? null : pathToFileURL(options.functions).href,
    volumePlugin: options.volumePlugin ?? undefined,
    csi: csiOf(options),
    logsFileCalls: options.logFileCalls,
    ownFiles: ownFilesOf(serveOptions, options),
    autoBackup: options.autoBackup,
    autoRestore: options.autoRestore,
    historyBytesMax: options.historySize,
    keepFree: options.keepFree ?? defaultKeepFree(options),
    archive: options.archive,
    archiveKey: options.archiveKey,
    restoreFrom: options.restoreFrom,
    restoreAt: options.restoreAt,
    restoreEarlier: options.restoreEarlier,
    restoreRequired: options.restoreRequired,
    archiveRetentionMs: options.archiveRetention,
    cdcConfig: options.cdcConfig,
    discovery:
      options.discovery === null
        ? null
        : {
            mode: options.discovery,
            key: options.discoveryKey,
            config: options.discoveryConfig,
          },
    electionTimeoutMs: options.electionTimeout,
    heartbeatIntervalMs: options.heartbeat,
    readWorkers: options.readWorkers ?? NODE_DEFAULTS.readWorkers,
    writeTimeoutMs: options.writeTimeout,
    transactionLimits: { idleMs: options.transactionIdle, totalMs: options.transactionTimeout },
    sleepAfterMs: NODE_DEFAULTS.sleepAfterMs,
    compactBytes: options.compactBytes ?? NODE_DEFAULTS.compactBytes,
    persist: NODE_DEFAULTS.persist,
    trailingBytes: options.trailingBytes ?? NODE_DEFAULTS.trailingBytes,
    syncDelayMs: options.syncDelay,
    logger,
    ...serversOf(options),
  };
}

function csiOf({ csi, kubeletDir, csiNoFailover }: ServeOptions): NodeSettings['csi'] {
  return csi ? { kubeletDirectory: kubeletDir, movesPods: !csiNoFailover } : undefined;
}

function serversOf(options: ServeOptions): Pick<NodeSettings, 'http' | 'grpc'> {
  const http = {
    listen: options.http,
    advertise: options.httpAdvertise,
    allowHosts: options.httpAllowHost,
    allowOrigin: options.httpAllowOrigin,
    bodyBytesMax: options.maxBody ?? memoryShare('body'),
    allowAnonymous: options.allowAnonymous,
    writeQueue: DEFAULT_WRITE_QUEUE,
    tls: httpTlsOf(options),
  };
  const { grpc: listen, grpcAdvertise: advertise } = options;
  if (listen !== null) return { http, grpc: { ...http, listen, advertise } };
  if (advertise === null) return { http };
  throw new QuorliteError('configuration', 'Cannot use --grpc-advertise without --grpc');
}

/** Rejects invalid combinations of `--join`, `--discovery` and `--bootstrap-expect`. */
function checkJoinOptions({ bootstrapExpect, join, discovery }: ServeOptions): void {
  const refuse = (message: string): never => {
    throw new QuorliteError('configuration', message);
  };
  if (discovery === null) {
    if (bootstrapExpect > 1 && join.length === 0)
      refuse('Cannot use --bootstrap-expect: it needs --join with the peer addresses of the nodes');
  } else if (join.length > 0) {
    refuse('Cannot use --join and --discovery together: choose one way to find the other nodes');
  } else if (bootstrapExpect > 0 && discovery.endsWith('-kv')) {
    refuse(
      `Cannot use --bootstrap-expect with ${discovery} discovery: ` +
        'the first node creates the cluster without waiting for other nodes',
    );
  }
}

function killItself(): void {
  process.kill(process.pid, 'SIGKILL');
}

/** Returns a signal that the first SIGTERM or SIGINT aborts; the second kills the process. */
function stopOnSignals(): AbortSignal {
  const asked = new AbortController();
  const onSignal = (name: NodeJS.Signals): void => {
    if (asked.signal.aborted) killItself();
    asked.abort(name);
  };
  process.on('SIGTERM', onSignal);
  process.on('SIGINT', onSignal);
  // Ignore what log rotation and certificate renewal send. Node would open its debugger, or die.
  process.on('SIGUSR1', () => {});
  if (![0, 1, 2].some(isatty)) process.on('SIGHUP', () => {});
  return asked.signal;
}

/**
 * If `quorlite dev` or `quorlite demo` started this process, makes it exit when that parent process
 * exits or is killed.
 */
function exitWithParent(): void {
  if ((process.env[SUPERVISED_VARIABLE] ?? '') === '') return;
  process.once('disconnect', killItself);
}
