/** What a run has checked, and how its operations ended. */

/** Further violations of a check are only counted. */
const MESSAGES_MAX = 5;

/** A property that the run tests. One that has judged nothing fails the run. */
export class Check {
  readonly name: string;
  readonly messages: string[] = [];
  judged = 0;
  violations = 0;
  readonly #say: (line: string) => void;

  constructor(name: string, say: (line: string) => void) {
    this.name = name;
    this.#say = say;
  }

  /** Counts one judgement, which is a violation unless `holds`. */
  judge(holds: boolean, message: () => string): void {
    this.judged++;
    if (holds) return;
    this.violations++;
    if (this.messages.length === MESSAGES_MAX) return;
    this.messages.push(message());
    this.#say(`VIOLATION of "${this.name}": ${message()}`);
  }
}

/** The outcomes of one kind of operation. */
export class Tally {
  readonly name: string;
  /** The number of failures for each error code. */
  readonly failures: Map<string, number> = new Map();
  succeeded = 0;
  /** The failures of operations that met no fault and no recovery. */
  failedInCalm = 0;

  constructor(name: string) {
    this.name = name;
  }

  get failed(): number {
    return [...this.failures.values()].reduce((sum, count) => sum + count, 0);
  }
}

/** All checks and tallies of a run. */
export class Findings {
  readonly checks: Map<string, Check> = new Map();
  readonly tallies: Map<string, Tally> = new Map();
  /** The reasons why the run could not do all its work. */
  readonly errors: string[] = [];
  readonly #say: (line: string) => void;

  /** `say` prints a violation when it is found. */
  constructor(say: (line: string) => void) {
    this.#say = say;
  }

  /** Returns the check with this name, and declares it if it is new. */
  check(name: string): Check {
    const check = this.checks.get(name) ?? new Check(name, this.#say);
    this.checks.set(name, check);
    return check;
  }

  /** Returns the tally with this name, and declares it if it is new. */
  tally(name: string): Tally {
    const tally = this.tallies.get(name) ?? new Tally(name);
    this.tallies.set(name, tally);
    return tally;
  }

  /** Returns every reason why the run has failed. It has passed if there is none. */
  failures(): readonly string[] {
    const reasons = [...this.errors];
    for (const { name, judged, violations, messages } of this.checks.values()) {
      if (judged === 0) reasons.push(`"${name}" judged nothing`);
      if (violations > 0)
        reasons.push(`"${name}" was violated ${violations} times: ${messages.join('; ')}`);
    }
    for (const { name, succeeded, failed } of this.tallies.values()) {
      if (succeeded <= failed)
        reasons.push(`"${name}" succeeded only ${succeeded} of ${succeeded + failed} times`);
    }
    return reasons;
  }
}
