/** Finds names that tie an application's files to one machine. */

/** The name of this machine, and the one that `--hostname` gives the application on all. */
export interface HostNames {
  readonly machine: string;
  readonly given: string | null;
}

/** A mail folder has the host name in every file's name. A few examples are enough. */
const REPORTS_MAX = 10;

/** Tells which names to report, during one tenure or one move. */
export class HostNameCheck {
  readonly #machine: string | null;
  readonly #given: string | null;
  #reports = 0;

  /** With null, no name is reported. */
  constructor(names: HostNames | null) {
    const machine = names === null ? null : wordsOfHost(names.machine);
    this.#machine = machine === wordsOfHost('localhost') ? null : machine;
    this.#given = names === null || names.given === null ? null : wordsOfHost(names.given);
  }

  /** Whether a name, or the target of its symbolic link, has the machine's name as whole words. */
  shouldReport(name: string, target: string | null): boolean {
    if (this.#machine === null || this.#reports === REPORTS_MAX) return false;
    let words = wordsOf(target === null ? name : `${name} ${target}`);
    if (this.#given?.includes(this.#machine) === true) words = words.replaceAll(this.#given, ' ');
    if (!words.includes(this.#machine)) return false;
    this.#reports++;
    return true;
  }
}

/** Programs mostly leave out the domain. */
function wordsOfHost(host: string): string {
  return wordsOf(host.replace(/\..*/s, ''));
}

/** Returns the words of a text in lower case, each with a space of its own on either side. */
function wordsOf(text: string): string {
  return ` ${text.toLowerCase().replaceAll(/[^a-z0-9]+/g, '  ')} `;
}
