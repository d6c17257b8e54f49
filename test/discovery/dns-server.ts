import { createSocket } from 'node:dgram';
import { once } from 'node:events';

import { type Answer, decode, encode } from 'dns-packet';

/** The DNS response code for an unknown name, stored in the lowest bits of the flags. */
const NXDOMAIN = 3;

/** A DNS server for tests, which answers queries from `records`. */
export class DnsServer implements AsyncDisposable {
  records: readonly Answer[] = [];
  /** Set to false to make the server ignore queries. */
  answers = true;
  /** The names queried so far. */
  readonly asked: string[] = [];
  readonly #socket = createSocket('udp4');

  /** Starts listening. With port 0, the system chooses a free port. */
  async start(port: number): Promise<void> {
    this.#socket.on('message', (message, { address, port }) => {
      const { id, questions = [] } = decode(message);
      const [question] = questions;
      if (question === undefined) return;
      this.asked.push(question.name);
      const ofName = this.records.filter(({ name }) => name === question.name);
      const answers = ofName.filter(({ type }) => type === question.type);
      const flags = ofName.length === 0 ? NXDOMAIN : 0;
      const packet = encode({ type: 'response', id: id ?? 0, flags, questions, answers });
      if (this.answers) this.#socket.send(packet, port, address);
    });
    await once(this.#socket.bind(port, '127.0.0.1'), 'listening');
  }

  get address(): string {
    return `127.0.0.1:${this.#socket.address().port}`;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await once(this.#socket.close(), 'close');
  }
}

/** Creates an SRV record that points to a node. */
export function serviceRecord(name: string, target: string, port: number): Answer {
  return { type: 'SRV', name, data: { target, port } };
}
