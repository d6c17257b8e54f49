/** Clients that work during the faults, and judge afterwards what they have seen. */
export interface Workload {
  /** Sends requests while `World.isWorking` is true. */
  run(): Promise<void>;
  /** Runs when the faults are repaired, and reports violations to the world. */
  check(): Promise<void>;
}
