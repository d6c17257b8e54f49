import { type Server, type Socket, connect, createServer } from 'node:net';

import { formatAddress, parseAddress } from '../../base/pure/address.ts';
import type { Address } from '../../base/pure/ids.ts';
import { helloOf, join, type Recorder, type Stage } from './transport.suite.ts';

/** The two sockets of one connection through a proxy. */
interface Ends {
  readonly dialler: Socket;
  readonly target: Socket;
}

/** A TCP proxy with which tests can reset, stall and corrupt connections. */
export class Proxy {
  readonly #server: Server;
  readonly #ends = new Set<Ends>();
  /** The address to which new connections are forwarded. */
  target: Address;
  #address: Address = '';
  /** Transforms each forwarded chunk. Replace it to corrupt data. */
  change: (chunk: Buffer) => Buffer = (chunk) => chunk;

  constructor(target: Address) {
    this.target = target;
    this.#server = createServer((dialler) => this.#onSocket(dialler));
  }

  get address(): Address {
    return this.#address;
  }

  get connections(): number {
    return this.#ends.size;
  }

  start(): Promise<void> {
    return new Promise((resolve) => {
      this.#server.listen(0, '127.0.0.1', () => {
        const bound = this.#server.address();
        const port = bound !== null && typeof bound === 'object' ? bound.port : 0;
        this.#address = formatAddress({ host: '127.0.0.1', port });
        resolve();
      });
    });
  }

  /** Stops forwarding data without closing the connections. */
  clog(): void {
    for (const { dialler, target } of this.#ends) {
      dialler.pause();
      target.pause();
    }
  }

  /** Resumes forwarding, including the buffered data. */
  unclog(): void {
    for (const { dialler, target } of this.#ends) {
      dialler.resume();
      target.resume();
    }
  }

  /** Resets the `nth` connection, counting from the oldest. */
  cut(nth: number): void {
    const ends = [...this.#ends][nth];
    ends?.dialler.resetAndDestroy();
    ends?.target.resetAndDestroy();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const { dialler, target } of this.#ends) {
      dialler.destroy();
      target.destroy();
    }
    await new Promise<void>((resolve) => {
      this.#server.close(() => resolve());
    });
  }

  #onSocket(dialler: Socket): void {
    const target = connect(parseAddress(this.target) ?? { host: '', port: 0 });
    const ends = { dialler, target };
    this.#ends.add(ends);
    const wire = (from: Socket, to: Socket): void => {
      from.setNoDelay(true);
      from.on('data', (chunk) => {
        if (!to.write(this.change(chunk))) from.pause();
      });
      to.on('drain', () => from.resume());
      from.on('error', () => to.destroy());
      from.on('close', () => {
        to.destroy();
        this.#ends.delete(ends);
      });
    };
    wire(dialler, target);
    wire(target, dialler);
  }
}

/** Starts and connects nodes a and b. Outgoing connections of node a go through the proxy. */
export async function proxied(nodes: Stage): Promise<[Recorder, Recorder, Proxy]> {
  const [a, b] = [await nodes.start('a'), await nodes.start('b')];
  const proxy = new Proxy(b.address);
  await proxy.start();
  b.address = proxy.address;
  b.transport.setHello(helloOf('b', b.address));
  join(a, b);
  await a.until(() => a.isConnectedTo('b'), 'a connection');
  await b.until(() => b.isConnectedTo('a'), 'a connection');
  return [a, b, proxy];
}
