import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { run } from '../../../test/fault/isolated.ts';
import { isolate, temporaryDirectory } from '../processes.ts';
import { startServer, untilLogged } from './programs.ts';

/** The options for `parseArgs` that set the delays, in ms. The defaults are ordinary machines. */
export const DELAY_OPTIONS = {
  'round-trip': { type: 'string', default: '2' },
  sync: { type: 'string', default: '2' },
} as const;

/** One of three connected machines. */
export interface TestbedMachine {
  readonly host: string;
  readonly directory: string;
  /** The words before a command that run it in this machine's network. */
  readonly enter: readonly string[];
}

/** The first machine has the benchmark's own network, so clients reach it without a delay. */
export type MachineTrio = readonly [TestbedMachine, TestbedMachine, TestbedMachine];

type DelayValues = Readonly<Record<keyof typeof DELAY_OPTIONS, string>>;

const DELAY_MS_MAX = 1000;

/** Large packets keep the wire's CPU time small, as a network card's offloading does. */
const LINK = ['mtu', '65000', 'txqueuelen', '10000', 'up'];

/** Machines with a delay between them, and slow syncs. It needs root, `gcc`, `ip` and TUN. */
export class Testbed {
  readonly #wire: readonly string[];
  #networks = 0;
  /** Below the ports that the kernel gives to clients. */
  #lastPort = 10_000;

  /** Calls `isolate`. All processes that start afterwards have the slow syncs; this one has not. */
  static enter(values: DelayValues): Testbed {
    const roundTrip = microsecondsOf(values, 'round-trip');
    const sync = microsecondsOf(values, 'sync');
    isolate();
    // PostgreSQL runs as another user.
    fs.chmodSync(tmpdir(), 0o755);
    // `ip netns` and GlusterFS keep their files there.
    run('mount', '-t', 'tmpfs', 'tmpfs', '/run');
    const wire = compile('wire');
    process.env['LD_PRELOAD'] = compile('slow-sync', '-shared', '-fPIC');
    process.env['SYNC_MICROSECONDS'] = String(sync);
    return new Testbed([wire, String(Math.round(roundTrip / 2))]);
  }

  constructor(wire: readonly string[]) {
    this.#wire = wire;
  }

  /** Returns a port that is free on all machines. */
  nextPort(): number {
    return ++this.#lastPort;
  }

  /** Makes three machines, which are connected until `stack` is disposed. */
  async connect(stack: AsyncDisposableStack): Promise<MachineTrio> {
    const network = ++this.#networks;
    const deviceOf = (number: number): string => `wire-${network}-${number}`;
    await untilLogged(startServer(stack, [...this.#wire, ...[1, 2, 3].map(deviceOf)]), 'ready');
    const machineOf = (number: number): TestbedMachine => {
      const device = deviceOf(number);
      const host = `10.9.${network}.${number}`;
      const enter = number === 1 ? [] : moveToOwnNetwork(device);
      run('env', ...enter, 'ip', 'address', 'add', `${host}/24`, 'dev', device);
      run('env', ...enter, 'ip', 'link', 'set', device, ...LINK);
      return { host, enter, directory: openDirectory(stack) };
    };
    return [machineOf(1), machineOf(2), machineOf(3)];
  }
}

/** Makes a temporary directory that every user may enter. */
export function openDirectory(stack: AsyncDisposableStack): string {
  const directory = temporaryDirectory(stack);
  fs.chmodSync(directory, 0o755);
  return directory;
}

function microsecondsOf(values: DelayValues, name: keyof DelayValues): number {
  const ms = Number(values[name]);
  if (ms >= 0 && ms <= DELAY_MS_MAX) return Math.round(1000 * ms);
  throw new Error(`--${name} must be a number of milliseconds from 0 to ${DELAY_MS_MAX}`);
}

function compile(name: string, ...flags: readonly string[]): string {
  const output = join(tmpdir(), name);
  run('gcc', '-O1', ...flags, '-o', output, join(import.meta.dirname, `${name}.c`));
  return output;
}

function moveToOwnNetwork(device: string): string[] {
  run('ip', 'netns', 'add', device);
  run('ip', 'link', 'set', device, 'netns', device);
  run('ip', '-netns', device, 'link', 'set', 'lo', 'up');
  return ['nsenter', `--net=/run/netns/${device}`];
}
