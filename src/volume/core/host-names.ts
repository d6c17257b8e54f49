/** Finds names that tie an application's files to one machine. */

/** The name of this machine, and the one that `--hostname` gives the application on all. */
export interface HostNames {
  readonly machine: string;
  readonly given: string | null;
}

/** A few examples in one tenure are enough. */
export const HOST_NAME_REPORTS_MAX = 10;

/** A message of a Maildir has the host name only to be unique: `TIME.UNIQUE.HOST`. */
const MAIL_MESSAGE = /^\d{9,10}\.[^.]+\./;

/** The host name that an engine gives a container. The end of a UUID is none. */
const GENERATED_NAME = /(?<![a-z\d]|-[a-f\d]{4}-)[a-f\d]{12}(?![a-z\d])/;

/** Finds the host names that a failover changes. */
export class HostNameCheck {
  readonly #machine: string | null;
  readonly #given: string | null;
  readonly #generatedName: () => string | null;

  /** `generatedName` returns the host name that the caller's container has by default, if any. */
  constructor(names: HostNames | null, generatedName: () => string | null) {
    this.#generatedName = generatedName;
    const machine = names === null ? null : wordsOfHost(names.machine);
    this.#machine = machine === wordsOfHost('localhost') ? null : machine;
    this.#given = names === null || names.given === null ? null : wordsOfHost(names.given);
  }

  /** Whether a name, or the target of its symbolic link, depends on the host name. */
  isInName(name: string, target: string | null): boolean {
    return !MAIL_MESSAGE.test(name) && this.isInText(target === null ? name : `${name} ${target}`);
  }

  /** Whether a text has the host name as whole words. */
  isInText(text: string): boolean {
    const generated = GENERATED_NAME.test(text) ? this.#generatedName() : null;
    let words = wordsOf(text);
    if (generated !== null && words.includes(wordsOf(generated))) return true;
    if (this.#machine === null) return false;
    if (this.#given?.includes(this.#machine) === true) words = words.replaceAll(this.#given, ' ');
    return words.includes(this.#machine);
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
