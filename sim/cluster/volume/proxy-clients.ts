/**
 * The promises of docs/guide/proxy.md. Every node reaches the application. A client gets a
 * beginning of what that has sent, and an end only if it has sent one. After a failover, the volume
 * is no older than any answer that a client has got.
 */

import type { Endpoint, EndpointEvents } from '../../../src/application/proxy/endpoint.ts';
import { decodeText } from '../../../src/base/pure/bytes.ts';
import type { VolumeModel } from '../../volume/model.ts';
import type { Cluster } from '../cluster.ts';
import type { Machine } from '../machine.ts';
import type { SentAnswers } from './gate.ts';
import type { VolumeInstance } from './instance.ts';
import { TARGET } from './proxy-settings.ts';

const CLIENTS = 4;

/** Clients that connect to the proxy of any node, again and again. */
export class ProxyClients {
  readonly #cluster: Cluster;
  readonly #model: VolumeModel;
  /** What the application has sent to each client's port, in each attempt of the proxy. */
  readonly #sent = new Map<number, SentAnswers[]>();

  /** `copies` grows as they start. */
  constructor(cluster: Cluster, model: VolumeModel, copies: readonly VolumeInstance[]) {
    this.#cluster = cluster;
    this.#model = model;
    cluster.world.connectToTarget = (machine, { client }) => {
      const sent: SentAnswers = [];
      const copy = copies.find((one) => one.parts.machine.id === machine && one.isRunning);
      const attempts = this.#sent.get(client.port) as SentAnswers[];
      attempts.push(sent);
      return copy?.mount?.accept(sent, attempts.length - 1) ?? null;
    };
  }

  start(): void {
    for (let client = 0; client < CLIENTS; client++) void this.#work(`visitor ${client}`);
  }

  /** Call it while a copy runs, and no fault lasts. */
  async check(): Promise<void> {
    const { world } = this.#cluster;
    for (const machine of this.#hosts) {
      let isGreeted = false;
      void this.#visit(machine, () => (isGreeted = true));
      const look = (): string | null => (isGreeted ? null : `${machine.id} reaches no copy`);
      world.violate('proxy', await world.eventually(30_000, look));
    }
  }

  get #hosts(): Machine[] {
    return this.#cluster.members.filter(({ role }) => role !== 'witness');
  }

  async #work(name: string): Promise<void> {
    const { world } = this.#cluster;
    const draw = world.drawFor(name);
    while (world.isWorking) {
      await this.#visit(draw.pick(this.#hosts), () => world.count('gate answers'));
      await world.sleep(draw.exponential(10));
    }
  }

  async #visit(machine: Machine, onAnswer: () => void): Promise<void> {
    const { world } = this.#cluster;
    const attempts: SentAnswers[] = [];
    const address = { host: '::1', port: this.#sent.size };
    this.#sent.set(address.port, attempts);
    let sent: SentAnswers | undefined;
    let received = 0;
    const client = clientEnd((text) => {
      sent ??= attempts[Number.parseInt(String(text), 10)];
      const expected = sent?.[received++];
      if (expected?.text !== text)
        return world.violate('proxy', `a client got ${text} in place of ${expected?.text}`);
      onAnswer();
      world.violate('gate', this.#model.onAnswer(expected.answer));
    });
    const outcome = await machine.ask(async ({ node }) => {
      const { proxy } = await node.application.share();
      await proxy.accept(client, { target: TARGET, client: address, listener: address });
    });
    if (outcome.kind === 'error') world.violate('proxy', String(outcome.error));
  }
}

/** A client that sends nothing. It receives each text, and null for the end. */
function clientEnd(receive: (text: string | null) => void): Endpoint {
  let events: EndpointEvents | null = null;
  const close = (how: 'finished' | 'reset'): void => {
    const last = events;
    events = null;
    last?.onClose(how);
  };
  return {
    start: (given) => {
      events = given;
      given.onEnd();
    },
    write: (bytes) => {
      if (events !== null) receive(decodeText(bytes));
      return true;
    },
    end: () => {
      if (events !== null) receive(null);
      close('finished');
    },
    pause: () => {},
    resume: () => {},
    reset: () => close('reset'),
    resetAfterWrites: () => close('reset'),
  };
}
