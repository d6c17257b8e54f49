import type { Scope } from '../../base/system/scope.ts';
import { holdingOfSubject } from '../../cluster/catalog/holdings.ts';
import { STEP_MS } from '../../cluster/control/parts.ts';
import type { ClusterParts } from '../../cluster/databases/cluster-parts.ts';
import type { MountRequestOrder } from '../../volume/attach/protocol.ts';
import type { Volumes } from '../../volume/service/volumes.ts';
import { Admission } from './admission.ts';
import { CommandPorts, type PortsHost } from './command-ports.ts';
import { type CommandClient, MountCommand, type MountCommandParts } from './mount-command.ts';

/** A node that is a member of its cluster. */
export interface CommandsHost extends Omit<PortsHost, 'holdingPeer'> {
  readonly parts: ClusterParts;
  readonly service: Volumes;
}

/** The commands of `quorlite volume mount` that wait or run on this machine. */
export class MountCommands {
  readonly #parts: MountCommandParts;
  readonly #scope: Scope;
  readonly #ports: CommandPorts;
  readonly #commands = new Set<MountCommand>();

  constructor(host: CommandsHost) {
    const { parts, scope, exchange, service } = host;
    const holdingPeer: PortsHost['holdingPeer'] = (volume) => {
      const { node } = holdingOfSubject(parts.agent.catalog, volume);
      return node === parts.node.id ? null : node;
    };
    this.#scope = scope;
    this.#ports = new CommandPorts({ ...host, holdingPeer });
    this.#parts = {
      clock: parts.clock,
      logger: scope.logger,
      exchange,
      admission: new Admission(parts, service),
      hasMajority: () => parts.catalog.leader() !== null,
      async stillHolds(tenure): Promise<boolean> {
        await parts.agent.catchUp(STEP_MS);
        const holdings = parts.agent.catalog.volumeTenures.values();
        return holdings.some(({ term, node }) => term === tenure && node !== null);
      },
      commands: this.#commands,
    };
    service.reports.commands.follow(() => [...this.#commands].map(({ report }) => report));
    scope.onStop(() => {
      for (const command of this.#commands) command.stop('the node is stopping');
    });
  }

  /** Serves a client from its request until its command has ended. Rejects with a refusal. */
  async serve(order: MountRequestOrder, client: CommandClient): Promise<void> {
    const { serving } = order;
    const volumes = order.folders.map(({ volume }) => volume).sort();
    const ports = serving && (await this.#ports.open(volumes, serving));
    const command = new MountCommand(this.#parts, { order, volumes, client, ports });
    let mayReturn = order.wait;
    this.#commands.add(command);
    try {
      await command.run(this.#scope.signal);
      this.#scope.spawn(this.#parts.admission.letStandbysGoFirst(volumes));
    } catch (error) {
      mayReturn &&= client.gone.aborted;
      throw error;
    } finally {
      this.#commands.delete(command);
      ports?.release(mayReturn ? 'linger' : 'close');
    }
  }

  /** See `CommandPorts.close`. */
  close(): Promise<void> {
    return this.#ports.close();
  }
}
