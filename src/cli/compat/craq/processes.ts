import { once } from 'node:events';
import { existsSync, statSync } from 'node:fs';
import { pathToFileURL } from 'node:url';

import { isLoopback, isWildcard, parseAddress } from '../../../base/pure/address.ts';
import { QuorliteError } from '../../../base/pure/errors.ts';
import {
  type CoordinatorOptions,
  type CraqProcess,
  lmdbStore,
  memoryStore,
  type OpenStore,
  sqliteStore,
  startCoordinator,
  startNode,
} from '../../../programs/key-value/index.ts';
import { interruptible } from '../../interruptible.ts';
import { createLogger } from '../../logger.ts';
import type { GoArguments } from '../rqlited/arguments.ts';
import { addressOf, log, parseFlags, refuse } from './flags.ts';

const STORES = new Map<string, OpenStore>([
  ['sqlite', sqliteStore],
  ['lmdb', lmdbStore],
  ['memory', memoryStore],
]);

const TRANSPORTS = new Map<string, CoordinatorOptions['transport']>([
  ['tcp', 'tcp'],
  ['grpc', 'grpc'],
  ['http', 'websocket'],
  ['websocket', 'websocket'],
]);

/** `quorlite craq coordinator`. Resolves with the exit code. */
export function runCoordinator(given: readonly string[]): Promise<number> {
  const parsed = parseFlags(given, ['a', 'p', 'c', 'f', 'transport']);
  const { a = ':1234', c, f } = Object.fromEntries(parsed.flags);
  const directory = f ?? `craq-coordinator-${parseAddress(addressOf(a))?.port}`;
  const coordinator = c === undefined ? undefined : addressOf(c);
  return run(a, () => startCoordinator({ ...optionsOf(parsed, a, directory), coordinator }));
}

/** `quorlite craq node`. Resolves with the exit code. */
export async function runNode(given: readonly string[]): Promise<number> {
  const parsed = parseFlags(given, [
    'a',
    'p',
    'c',
    'f',
    'store',
    'versions',
    'transport',
    'position',
  ]);
  const flags = Object.fromEntries(parsed.flags);
  const { a = ':1235', c = ':1234', f = 'craq.db', versions = 'start' } = flags;
  if (versions !== 'start' && versions !== 'demand')
    refuse('-versions', 'expected "start" or "demand"');
  const store = await storeOf(flags['store'] ?? 'sqlite');
  const options = { ...optionsOf(parsed, a, f), coordinator: addressOf(c), store };
  const { position: text } = flags;
  if (text !== undefined && !/^[1-9]\d*$/.test(text))
    refuse(`-position ${text}`, 'expected a number from 1, which is the head');
  const position = text === undefined ? undefined : Number(text);
  return await run(a, () => startNode({ ...options, versions, position }));
}

function optionsOf(
  { flags, rest }: GoArguments,
  local: string,
  directory: string,
): CoordinatorOptions {
  if (rest.length > 0) refuse(`"${rest[0]}"`, 'this command takes only flags');
  if (existsSync(directory) && !statSync(directory).isDirectory()) {
    refuse(`-f ${directory}`, '-f must name a directory, but this path is a file');
  }
  const address = addressOf(flags.get('p') ?? local);
  if (isWildcard(address)) refuse(address, 'set -p to an address that other processes can reach');
  const listen = isLoopback(address) ? addressOf(local) : addressOf(local, '0.0.0.0');
  const logger = createLogger({ level: 'info', format: 'auto' });
  if (!isLoopback(listen)) logger.warn?.('Everyone who can connect can read and write', { listen });
  const name = flags.get('transport') ?? 'tcp';
  const transport =
    TRANSPORTS.get(name) ?? refuse(`-transport ${name}`, 'expected tcp, grpc or http');
  return { address, listen, directory, logger, transport };
}

async function storeOf(name: string): Promise<OpenStore> {
  const known = STORES.get(name);
  if (known !== undefined) return known;
  const what = `-store ${name}`;
  if (!existsSync(name))
    refuse(what, `expected ${[...STORES.keys()].join(', ')} or the path of a module`);
  const { default: open } = (await import(pathToFileURL(name).href)) as { default?: OpenStore };
  if (typeof open !== 'function')
    refuse(what, 'its default export must be a function that opens a store');
  return open;
}

function run(local: string, start: () => Promise<CraqProcess>): Promise<number> {
  return interruptible(async (signal) => {
    const interrupted = once(signal, 'abort');
    const running = await start();
    log(`Listening at ${local}`);
    await Promise.race([interrupted, running.stopped]);
    await running.close();
    const failure = await running.stopped;
    if (failure instanceof QuorliteError && failure.code === 'wrong-incarnation') {
      const remedy =
        'Set -f to the original data directory. To use the new directory instead, first remove ' +
        'the old member with "quorlite craq client remove ADDRESS"';
      const problem =
        'a member with this address already joined the replication chain, ' +
        'using a different data directory';
      refuse(local, `${problem}. ${remedy}`);
    }
    if (failure !== null) throw failure;
    return 0;
  });
}
