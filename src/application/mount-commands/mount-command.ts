import { QuorliteError } from '../../base/pure/errors.ts';
import { Scope, type ScopePorts } from '../../base/system/scope.ts';
import { whenAborted } from '../../base/system/waiting.ts';
import { TENURE_CHECK_MS } from '../../cluster/control/held-tenure.ts';
import type { MountNews, MountRequestOrder } from '../../volume/attach/protocol.ts';
import type { MountUse } from '../../volume/attach/shared-mount.ts';
import type { CommandReport } from '../../volume/service/command-reports.ts';
import { socketPathsOf } from '../launch/health-probe.ts';
import { readVersion } from '../launch/inspection.ts';
import type { ProxyExchange } from '../proxy/exchange.ts';
import { type AnswerHold, NO_HOLD } from '../proxy/splice.ts';
import { removeDeadSocket } from '../proxy/targets.ts';
import { InstanceHealth } from '../supervisor/health.ts';
import type { Admission, Eligibility } from './admission.ts';
import type { PortsUse } from './command-ports.ts';
import { CommandTargets } from './command-targets.ts';
import { type ContactParts, HolderContact } from './holder-contact.ts';

/** The process of `volume mount`, which starts the command and signals it. */
export interface CommandClient {
  /** Resolves with its next line, or with null when it has gone. */
  readonly next: () => Promise<string | null>;
  readonly send: (news: MountNews) => void;
  readonly gone: AbortSignal;
  /** Mounts its volumes. */
  readonly acquire: (signal: AbortSignal) => Promise<MountUse>;
  /** Tells it of the mount, and later of a loss. */
  readonly announce: (use: MountUse) => void;
}

/** What all commands of a node share. */
export interface MountCommandParts extends ScopePorts, ContactParts {
  readonly admission: Admission;
  readonly exchange: ProxyExchange;
  readonly commands: ReadonlySet<MountCommand>;
}

interface CommandPlan {
  readonly order: MountRequestOrder;
  readonly volumes: readonly string[];
  readonly client: CommandClient;
  readonly ports: PortsUse | null;
}

interface StartedCommand {
  readonly tenure: number;
  readonly health: InstanceHealth;
  readonly contact: HolderContact;
}

/** The node's side of one command: its admission, its health check and its clients. */
export class MountCommand {
  readonly #parts: MountCommandParts;
  readonly #plan: CommandPlan;
  /** Stops as soon as the command is to get no more clients. */
  readonly #serving: Scope;
  #eligibility: Eligibility = { version: null, obstacle: null };
  /** Null until the command starts. */
  #started: StartedCommand | null = null;
  /** A read of the version that has not ended. On a disk that hangs, each would occupy a thread. */
  #reading: Promise<string> | null = null;

  constructor(parts: MountCommandParts, plan: CommandPlan) {
    this.#parts = parts;
    this.#plan = plan;
    this.#serving = new Scope(parts);
  }

  get report(): CommandReport {
    const { version, obstacle } = this.#eligibility;
    const problem = this.#started?.health.problem ?? obstacle;
    return { volumes: this.#plan.volumes, state: this.#state, version, problem };
  }

  /** Resolves when the command has ended, and has released its volumes. */
  async run(stopping: AbortSignal): Promise<void> {
    const { order, client, ports } = this.#plan;
    const use = await this.#admit(AbortSignal.any([client.gone, stopping]));
    try {
      for (const socket of order.serving ? socketPathsOf(order.serving) : [])
        await removeDeadSocket(socket);
      stopping.throwIfAborted();
      this.#start(use);
      // The client asks before it signals its command. An empty line means the command's end.
      while (await client.next()) {
        this.#serving.stop();
        void ports?.settle().then(() => client.send({ kind: 'settled' }));
      }
    } finally {
      this.#serving.stop();
      await use.release();
    }
  }

  /** Asks the client to end the command, if that runs. Running requests get a moment first. */
  stop(reason: string): void {
    const { client, ports } = this.#plan;
    if (this.#started === null) return;
    const settling = this.#state === 'serving' ? ports?.settle() : null;
    this.#serving.stop();
    void Promise.resolve(settling).then(() => client.send({ kind: 'stopping', reason }));
  }

  get #state(): CommandReport['state'] {
    if (this.#started === null) return this.#eligibility.obstacle === null ? 'ready' : 'blocked';
    if (this.#serving.isStopped) return 'stopping';
    const { contact, health } = this.#started;
    return contact.check() === null ? health.state : 'cut off';
  }

  #admit(signal: AbortSignal): Promise<MountUse> {
    const { order, volumes, client } = this.#plan;
    return this.#parts.admission.admit({
      volumes,
      wait: order.wait,
      force: order.force,
      signal,
      inspect: () => this.#inspect(),
      take: client.acquire,
      onLook: (eligibility) => this.#onLook(eligibility),
      onWait: (reason) => client.send({ kind: 'waiting', reason }),
    });
  }

  async #inspect(): Promise<string | null> {
    const { serving } = this.#plan.order;
    if (serving === null) return null;
    this.#checkTargets();
    if (serving.appVersionFile === null) return serving.appVersion;
    this.#reading ??= readVersion(serving.appVersionFile).finally(() => (this.#reading = null));
    return await this.#reading;
  }

  #checkTargets(): void {
    for (const { target } of this.#plan.order.serving?.proxy ?? []) {
      const conflict = this.#parts.exchange.conflictAt(target, null);
      if (conflict !== null)
        throw new QuorliteError('configuration', `Cannot start the command: ${conflict}`);
    }
  }

  #onLook(eligibility: Eligibility): void {
    const { order, volumes } = this.#plan;
    const { obstacle } = eligibility;
    if (this.#started !== null) return;
    // On a standby, a worker without a version is always blocked.
    const isStandby = order.wait && order.serving !== null;
    if (isStandby && obstacle !== null && obstacle !== this.#eligibility.obstacle) {
      const fields = { volumes: volumes.join(), reason: obstacle };
      this.#parts.logger.warn?.('A command could not take over its volumes', fields);
    }
    this.#eligibility = eligibility;
  }

  #start(use: MountUse): void {
    const { clock } = this.#parts;
    const { order, client, ports } = this.#plan;
    // Another command may have started while this one's version was stored.
    this.#checkTargets();
    const targets = order.serving && new CommandTargets(clock, order.serving);
    const health = new InstanceHealth(clock, targets?.healthCheck ?? null);
    const holding = new Scope(this.#parts);
    const contact = new HolderContact(this.#parts, use.tenure, holding);
    const exited = Promise.race([whenAborted(use.ended), use.closed]).then(() => holding.stop());
    holding.onStop(() => this.#serving.stop());
    this.#started = { tenure: use.tenure, health, contact };
    client.announce(use);
    if (targets === null) return;
    const hold: AnswerHold = () => contact.check()?.then(use.durable) ?? use.durable();
    ports?.follow({
      exited,
      hold: order.serving?.proxyNoHold === true ? NO_HOLD : hold,
      isServing: () => this.#state === 'serving',
      connect: (request) => targets.connect(request),
    });
    holding.every(TENURE_CHECK_MS, () => {
      // Without a majority, the command's calls wait, and so may its answers.
      if (contact.check() !== null) health.excuse();
    });
    holding.spawn(this.#watchHealth(health, use));
  }

  async #watchHealth(health: InstanceHealth, use: MountUse): Promise<void> {
    const { admission, commands, logger } = this.#parts;
    const { volumes } = this.#plan;
    const failure = await health.watch(this.#serving.signal);
    if (failure === null) return;
    const reason = `the application ${failure}`;
    logger.warn?.('Stopping a command, so that its volumes move', {
      volumes: volumes.join(),
      reason,
    });
    // A worker or a container that goes on would keep the volumes here.
    const users = [...commands].filter((command) => command.#started?.tenure === use.tenure);
    for (const command of users) command.stop(reason);
    const moving = users.flatMap((command) => command.#plan.volumes);
    await admission.letOthersGoFirst(moving, use.endMount(new Error(reason)));
  }
}
