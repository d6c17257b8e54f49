import { decodeText } from '../../../base/pure/bytes.ts';
import { messageOf } from '../../../base/pure/errors.ts';
import type { Consistency } from '../../../programs/key-value/key-value.ts';
import { CraqClient } from '../../../programs/key-value/node/client.ts';
import type { Item } from '../../../programs/key-value/operations.ts';
import { addressOf, log, parseFlags, refuse } from './flags.ts';

/** Printed after a successful command. This imitates go-craq, which prints `<nil>` for no error. */
const DONE = ['<nil>'];

/** `quorlite craq client`. Resolves with the exit code. */
export async function runClient(given: readonly string[]): Promise<number> {
  const { flags, rest } = parseFlags(given, ['c', 'n', 'eventual', 'max-staleness-ms', 'max-lag']);
  const {
    c = ':1234',
    n = ':1235',
    'max-lag': lag,
    'max-staleness-ms': ms,
  } = Object.fromEntries(flags);
  const consistency = {
    eventual: flags.get('eventual') === 'true',
    ...(lag !== undefined && { maxLag: numberOf(lag) }),
    ...(ms !== undefined && { maxStalenessMs: numberOf(ms) }),
  };
  const client = new CraqClient({ coordinator: addressOf(c), node: addressOf(n) });
  try {
    for (const line of await execute(client, rest, consistency)) log(line);
    return 0;
  } catch (error) {
    log(messageOf(error));
    return 1;
  } finally {
    client.close();
  }
}

async function execute(
  client: CraqClient,
  words: readonly string[],
  consistency: Consistency,
): Promise<readonly string[]> {
  const [command = fail('No command given.'), first, second] = words;
  const key = (): string => first ?? fail('No key given.');
  const valueFrom = (at: number): string =>
    words.length > at ? words.slice(at).join(' ') : fail('No value given.');
  switch (command) {
    case 'read': {
      const version = second !== undefined && { version: numberOf(second) };
      return [lineOf(await client.read(key(), { ...consistency, ...version }))];
    }
    case 'readall':
      return (await client.readAll(consistency)).map(lineOf);
    case 'version':
      return [`key: ${key()}, version: ${(await client.read(key(), consistency)).version}`];
    case 'write':
    case 'append':
    case 'prepend':
      await client[command](key(), valueFrom(2));
      return DONE;
    case 'delete':
      await client.delete(key());
      return DONE;
    case 'increment':
    case 'decrement':
      return [`key: ${key()}, value: ${await client[command](key(), numberOf(second ?? '1'))}`];
    case 'test-and-set': {
      const version = await client.testAndSet(
        key(),
        numberOf(second ?? fail('No version given.')),
        valueFrom(3),
      );
      return version === null ? fail(`The version of ${key()} is not ${second}.`) : DONE;
    }
    case 'status': {
      const { epoch, order, joining } = await client.status();
      return [`epoch: ${epoch}, chain: [${order.join(' ')}], joining: [${joining.join(' ')}]`];
    }
    case 'remove':
      await client.remove(addressOf(first ?? fail('No node given.')));
      return DONE;
    default:
      return refuse(`"${command}"`, 'it is not a command; see "quorlite craq client --help"');
  }
}

function lineOf({ key, value }: Item): string {
  return `key: ${key}, value: ${decodeText(value ?? fail("key doesn't exist"))}`;
}

function numberOf(text: string): number {
  return /^-?\d+$/.test(text) ? Number(text) : refuse(`"${text}"`, 'it is not an integer');
}

function fail(message: string): never {
  throw new Error(message);
}
