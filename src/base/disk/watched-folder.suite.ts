import fs from 'node:fs';
import { tmpdir } from 'node:os';
import type { TestContext } from 'node:test';

/**
 * A temporary folder that knows what a power failure could take from it. As in POSIX, a sync keeps
 * one file or directory as it is then. Real file systems keep more, and so hide missing syncs.
 */
export class WatchedFolder {
  readonly path: string = fs.realpathSync(fs.mkdtempSync(`${tmpdir()}/quorlite-syncs-`));
  /** How many syncs this thread has made. */
  syncs = 0;
  /** The state of each inode at its last sync. */
  readonly #durable = new Map<number, string>();

  /** Watches the syncs of this thread until the test ends. */
  constructor(context: TestContext) {
    context.after(() => fs.rmSync(this.path, { recursive: true }));
    context.mock.method(fs, 'fsyncSync', (descriptor: number) => this.#onSync(descriptor));
    context.mock.method(fs, 'fsync', (descriptor: number, done: (error: null) => void) => {
      this.#onSync(descriptor);
      setImmediate(done, null);
    });
    this.settle();
  }

  /** The relative paths of the files and directories that have changed since their last sync. */
  get unsynced(): string[] {
    return this.#entries()
      .filter(({ name, ino }) => this.#durable.get(ino) !== this.#stateOf(name))
      .map(({ name }) => name);
  }

  /** Takes all that exists now for durable. */
  settle(): void {
    for (const { name, ino } of this.#entries()) this.#durable.set(ino, this.#stateOf(name));
  }

  #onSync(descriptor: number): void {
    this.syncs++;
    const { ino } = fs.fstatSync(descriptor);
    const entry = this.#entries().find((one) => one.ino === ino);
    if (entry !== undefined) this.#durable.set(ino, this.#stateOf(entry.name));
  }

  #entries(): { readonly name: string; readonly ino: number }[] {
    return ['.', ...fs.readdirSync(this.path, { recursive: true, encoding: 'utf8' }).sort()]
      .filter((name) => !this.#find(name).isSymbolicLink())
      .map((name) => ({ name, ino: this.#find(name).ino }));
  }

  #stateOf(name: string): string {
    const found = this.#find(name);
    const file = `${this.path}/${name}`;
    const content = found.isDirectory()
      ? fs.readdirSync(file).map((one) => [one, this.#find(`${name}/${one}`).ino])
      : fs.readFileSync(file, 'latin1');
    return JSON.stringify([found.mode, found.uid, found.gid, content]);
  }

  #find(name: string): fs.Stats {
    return fs.lstatSync(`${this.path}/${name}`);
  }
}
