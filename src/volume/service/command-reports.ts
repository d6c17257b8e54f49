/** A command of `quorlite volume mount` that waits or runs on a node. */
export interface CommandReport {
  readonly volumes: readonly string[];
  /** A command that is `ready` waits for its volumes. One that is `blocked` would not take them. */
  readonly state:
    | 'ready'
    | 'blocked'
    | 'starting'
    | 'serving'
    | 'unhealthy'
    | 'cut off'
    | 'stopping';
  readonly version: string | null;
  /** Why it is blocked, or why its latest health check has failed. */
  readonly problem: string | null;
}

/** The reports on this node's commands. A node loads their code only when the first one comes. */
export class CommandReports {
  #source: () => readonly CommandReport[] = () => [];

  follow(source: () => readonly CommandReport[]): void {
    this.#source = source;
  }

  of(volume: string): CommandReport[] {
    return this.#source().filter(({ volumes }) => volumes.includes(volume));
  }
}
