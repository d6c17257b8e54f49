import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';

import { findFreePorts } from '../../src/base/net/free-ports.ts';
import { must } from '../../src/base/pure/assert.ts';
import { Child } from '../child.ts';
import { median } from '../statistics.ts';
import type { NetworkQuestion } from './network-process.ts';

const HOST = '127.0.0.1';
const PROBES = 31;

/** A network with a delay. Nodes advertise its addresses, so their clients are not delayed. */
export class Network implements AsyncDisposable {
  readonly #oneWayMs: number;
  readonly #process = new Child<NetworkQuestion, true>(
    'network',
    new URL('./network-process.ts', import.meta.url),
  );

  constructor(roundTripMs: number) {
    this.#oneWayMs = roundTripMs / 2;
  }

  /**
   * Takes the HTTP port and the peer port of each node in turn. Returns them with each peer port
   * replaced by one that leads to it through this network.
   */
  async advertise(ports: readonly number[]): Promise<readonly number[]> {
    const advertised: number[] = [];
    for (const [at, port] of ports.entries())
      advertised.push(at % 2 === 0 ? port : await this.portFor(port));
    return advertised;
  }

  /** Returns the median time in which one byte passes through the network and back. */
  async measureRoundTripMs(): Promise<number | null> {
    await using echo = createServer({ noDelay: true }, (socket) => socket.pipe(socket));
    await once(echo.listen(0, HOST), 'listening');
    const port = await this.portFor((echo.address() as AddressInfo).port);
    const socket = connect({ host: HOST, port, noDelay: true });
    const times: number[] = [];
    for (let probe = 0; probe < PROBES; probe++) {
      const since = performance.now();
      socket.write('.');
      await once(socket, 'data');
      times.push(performance.now() - since);
    }
    socket.end();
    return median(times);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#process[Symbol.asyncDispose]();
  }

  /** Returns a port that leads to `to` through this network. */
  async portFor(to: number): Promise<number> {
    const from = must((await findFreePorts(1))[0], () => 'No port was found');
    await this.#process.ask({ host: HOST, from, to, oneWayMs: this.#oneWayMs, isExact: true });
    return from;
  }
}
