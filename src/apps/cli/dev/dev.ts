import { access } from 'node:fs/promises';
import path from 'node:path';
import { styleText } from 'node:util';

import { QuorliteError } from '../../../base/pure/errors.ts';
import { SYSTEM_CLOCK } from '../../../base/system/system.ts';
import { sleep } from '../../../base/system/waiting.ts';
import { chainOf, isReady, leaderOf } from '../ask.ts';
import { setMainProtocol } from '../main-protocol.ts';
import type { DevOptions } from '../options.ts';
import { isPortFree } from '../ports.ts';
import {
  describeExit,
  localCluster,
  nodeCommand,
  NodeProcess,
  type NodeExit,
  type NodeLine,
} from '../processes.ts';

/**
 * How long a node may take to stop before it is killed. A node limits its own shutdown to 10
 * seconds, and this value adds a margin.
 */
const STOP_MS = 12_000;
const POLL_MS = 50;
const REQUEST_MS = 1000;
const COLORS = ['cyan', 'magenta', 'yellow', 'green', 'blue'] as const;

/** `quorlite dev`: resolves with the exit code once the cluster has stopped. */
export async function dev(options: DevOptions): Promise<number> {
  const ports = Array.from({ length: 2 * options.nodes }, (_, at) => options.httpBase + at);
  await requireFreePorts(ports);
  const kept = await exists(options.data);
  const stop = new AbortController();
  const args = ['--log-level', options.logLevel, '--log-format', 'pretty'];
  const specs = localCluster({ directory: options.data, ports, args });
  const nodes: NodeProcess[] = specs.map(
    (spec) =>
      new NodeProcess(spec, { onLine: printLine, onExit: (exit) => onExit(exit, nodes, stop) }),
  );
  console.log(`${count(nodes.length)}, data in ${friendly(options.data)} ${history(kept)}`);
  const signals = catchSignals(nodes, stop);
  try {
    for (const node of nodes) node.start();
    await Promise.race([announce(nodes, options, stop.signal), aborted(stop.signal)]);
    await aborted(stop.signal);
    return nodes.some((node) => node.running) ? 0 : 1;
  } finally {
    stop.abort();
    await Promise.all(nodes.map(async (node) => node.stop(STOP_MS)));
    signals[Symbol.dispose]();
  }
}

async function requireFreePorts(ports: readonly number[]): Promise<void> {
  for (const port of ports) {
    if (port <= 65_535 && (await isPortFree(port))) continue;
    const reason = port > 65_535 ? 'is out of range' : 'is in use';
    throw new QuorliteError(
      'address',
      `Cannot start the cluster: port ${port} of 127.0.0.1 ${reason}; ` +
        'free the port, or choose other ports with --http-base',
    );
  }
}

/** Handles Ctrl-C and similar signals. The first stops the nodes cleanly; the second kills them. */
function catchSignals(nodes: readonly NodeProcess[], stop: AbortController): Disposable {
  const onSignal = (): void => {
    if (stop.signal.aborted) for (const node of nodes) void node.kill();
    else console.log('\nStopping; press Ctrl-C again to kill the nodes.');
    stop.abort();
  };
  const names = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;
  for (const name of names) process.on(name, onSignal);
  return { [Symbol.dispose]: () => names.forEach((name) => process.off(name, onSignal)) };
}

function onExit(exit: NodeExit, nodes: readonly NodeProcess[], stop: AbortController): void {
  if (stop.signal.aborted) return;
  const node = nodes.find(({ spec }) => spec.id === exit.id);
  if (nodes.every(({ running }) => !running)) {
    say(exit.id, describeExit(exit));
    console.error('quorlite: Cannot continue: all nodes have exited');
    stop.abort();
  } else {
    const again = node === undefined ? '' : ['node', ...nodeCommand(node.spec)].join(' ');
    say(
      exit.id,
      `${describeExit(exit)}; the other nodes keep running. To start it again:\n  ${again}`,
    );
  }
}

/**
 * Waits until the cluster is ready, and prints example commands. If `protocol` is given, the
 * database `main` is switched to that replication protocol before the commands are printed.
 */
async function announce(
  nodes: readonly NodeProcess[],
  { protocol }: DevOptions,
  signal: AbortSignal,
): Promise<void> {
  let roles = await rolesWhenReady(nodes, signal);
  if (roles !== null && protocol !== null) {
    await setMainProtocol(
      nodes.map(({ url }) => url),
      protocol,
    );
    roles = await rolesWhenReady(nodes, signal);
  }
  if (roles !== null) console.log(banner(nodes, roles));
}

/**
 * Waits until the cluster is ready. Returns a text that describes the nodes' roles, such as which
 * node is the leader, or null if the wait is aborted.
 */
async function rolesWhenReady(
  nodes: readonly NodeProcess[],
  signal: AbortSignal,
): Promise<string | null> {
  while (!signal.aborted) {
    for (const { url } of nodes) {
      const target = { url, timeoutMs: REQUEST_MS };
      const leader = await leaderOf(target);
      if (leader === null || !(await isReady(target))) continue;
      const chain = await chainOf(target);
      if (chain === null) return `${leader} leads`;
      const isWhole = nodes.every(
        ({ running, spec }) => !running || !chain.joining.includes(spec.id),
      );
      if (isWhole) return `the chain is ${chain.order.join(' -> ')}`;
    }
    await sleep(SYSTEM_CLOCK, POLL_MS, signal);
  }
  return null;
}

function banner(nodes: readonly NodeProcess[], roles: string): string {
  const first = nodes[0]?.url ?? '';
  const last = nodes.at(-1)?.url ?? '';
  const json = "-H 'Content-Type: application/json' -d";
  return [
    '',
    styleText('bold', `The cluster is ready; ${roles}. Try:`, { stream: process.stdout }),
    '',
    `  curl '${first}/db/execute' ${json} '["CREATE TABLE IF NOT EXISTS city (name TEXT)"]'`,
    `  curl '${first}/db/execute' ${json} '[["INSERT INTO city VALUES (?)", "Oslo"]]'`,
    `  curl -G '${last}/db/query?level=linearizable' --data-urlencode 'q=SELECT * FROM city'`,
    `  npx quorlite shell ${first}`,
    '',
    `The web console is at ${first}/console/`,
    'Kill a node with kill -9 to see the cluster keep working. Ctrl-C stops all nodes.',
    '',
  ].join('\n');
}

function printLine({ id, text }: NodeLine): void {
  say(id, text);
}

function say(id: string, text: string): void {
  const color = COLORS[(Number(id.slice(1)) - 1) % COLORS.length] ?? 'cyan';
  console.log(`${styleText(color, `${id} |`, { stream: process.stdout })} ${text}`);
}

function count(nodes: number): string {
  return nodes === 1 ? 'One node' : `${nodes} nodes`;
}

function history(kept: boolean): string {
  return kept ? '(reusing the data of the last run)' : '(the data will be kept for the next run)';
}

/** Returns a relative path if `directory` is inside the working directory. */
function friendly(directory: string): string {
  const relative = path.relative(process.cwd(), directory);
  return relative === '' || relative.startsWith('..') ? directory : `./${relative}`;
}

async function exists(file: string): Promise<boolean> {
  return access(file).then(
    () => true,
    () => false,
  );
}

async function aborted(signal: AbortSignal): Promise<void> {
  if (signal.aborted) return;
  const { promise, resolve } = Promise.withResolvers<void>();
  signal.addEventListener('abort', () => resolve(), { once: true });
  await promise;
}
