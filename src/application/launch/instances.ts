import type { Logger } from '../../base/pure/logger.ts';
import { SYSTEM_CLOCK } from '../../base/system/system.ts';
import { within } from '../../base/system/waiting.ts';
import { Command, type CommandLine } from '../../process/command.ts';
import { newMark } from '../../process/mark.ts';
import type { InstanceScope } from '../../process/members.ts';
import { lackOfSweeper } from '../../process/sweeper-call.ts';
import { Watchdog } from '../../process/watchdog.ts';

/** How long a node waits at its start for the processes of its earlier instances to end. */
const LEFTOVERS_MS = 30_000;

/** A report names so many processes. */
const NAMES_MAX = 5;

/** The instances that one node starts, one after another. */
export class Instances {
  /** How the marks of all of them begin. */
  readonly prefix: string;
  /** The command of the instance that runs. */
  running: Command | null = null;
  /** The watchdogs of earlier instances that still have processes. */
  readonly #unfinished = new Set<Watchdog>();
  readonly #logger: Logger;

  /**
   * Kills what is left of the node's earlier instances, as when their watchdog was killed with the
   * node. The caller must have locked the data directory.
   */
  static async open(
    prefix: string,
    volumes: InstanceScope['volumes'],
    logger: Logger,
  ): Promise<Instances> {
    const instances = new Instances(prefix, logger);
    const watchdog = Watchdog.killLeftovers(prefix, volumes, logger);
    instances.#follow(watchdog);
    await within(SYSTEM_CLOCK, LEFTOVERS_MS, watchdog.ended);
    return instances;
  }

  constructor(prefix: string, logger: Logger) {
    this.prefix = prefix;
    this.#logger = logger;
  }

  /** Resolves with why no further instance may start, or with null. It awaits a slow search. */
  async findObstacle(): Promise<string | null> {
    for (const watchdog of this.#unfinished) await watchdog.searched;
    if (this.#unfinished.size === 0) return await lackOfSweeper();
    const names = [...this.#unfinished].flatMap(({ survivors }) => survivors).slice(0, NAMES_MAX);
    if (names.length === 0)
      return (
        'the search for processes of its earlier instance has failed. ' +
        'If quorlite or Node was moved, restart the node'
      );
    return `its earlier instance still has processes: ${names.join(', ')}. Kill them as root`;
  }

  /** Returns the mark for the next instance. */
  nextMark(): string {
    return newMark(this.prefix);
  }

  /** @throws {QuorliteError} `configuration` if no process can be started */
  async start(line: Omit<CommandLine, 'logger'>): Promise<Command> {
    const command = await Command.start({ ...line, logger: this.#logger });
    this.running = command;
    void command.exited.then(() => {
      this.running = null;
      this.#follow(command.watchdog);
    });
    return command;
  }

  #follow(watchdog: Watchdog): void {
    this.#unfinished.add(watchdog);
    void watchdog.ended.then(() => this.#unfinished.delete(watchdog));
  }
}
