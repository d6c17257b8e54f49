import { spawn } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import path from 'node:path';
import { setTimeout } from 'node:timers/promises';

import { must } from '../../src/base/pure/assert.ts';
import { run } from '../fault/isolated.ts';
import { type PowerCut, readCuts } from './cuts.ts';

/** The mount options of each file system. They keep it from writing by itself, where they can. */
export const FILE_SYSTEMS = {
  ext4: 'loop,commit=300,noinit_itable',
  xfs: 'loop,nouuid',
  btrfs: 'loop,commit=300',
} as const;

/** A file system on which the power can be cut. */
export type FileSystemName = keyof typeof FILE_SYSTEMS;

/** Shell commands that succeed where a `PowerMachine` works. Its images lie on XFS. */
export const POWER_NEEDS: string = `cc --version > /dev/null; exec 3<>/dev/fuse
  d=$(mktemp -d); trap "umount -Rl $d || true; rmdir $d" EXIT; mount -t tmpfs none $d
  truncate --size 300M $d/i; mkdir $d/m; mkfs.xfs -q $d/i; mount -o loop $d/i $d/m`;

const WAIT_MS = 180_000;
const LOG_CHARACTERS_MAX = 6000;

/**
 * A disk in memory, and the shell scripts that run on it. They find it at `$disk`. It needs mount
 * and network namespaces of its own.
 */
export class PowerMachine implements AsyncDisposable {
  readonly disk: string;
  readonly #root: string;
  readonly #images: string;
  readonly #fileSystem: FileSystemName;
  readonly #stops: (() => Promise<unknown>)[] = [];
  #log = '';

  /** Covers the empty directory `root`. */
  constructor(root: string, fileSystem: FileSystemName) {
    this.#root = root;
    this.#fileSystem = fileSystem;
    this.#images = `${root}/images`;
    this.disk = `${root}/disk`;
    run('mount', '-t', 'tmpfs', 'none', root);
    for (const name of ['images', 'disk', 'work', 'tmp']) fs.mkdirSync(`${root}/${name}`);
    run('cc', '-shared', '-fPIC', '-o', `${root}/cuts.so`, `${import.meta.dirname}/cuts.c`);
    run('truncate', '--size', '8G', `${root}/images.xfs`);
    run('mkfs.xfs', '-q', '-m', 'reflink=1', `${root}/images.xfs`);
    run('mount', '-o', 'loop,discard', `${root}/images.xfs`, this.#images);
    run('truncate', '--size', '2G', `${this.#images}/disk`);
    run(`mkfs.${fileSystem}`, '-q', `${this.#images}/disk`);
    this.#mount(`${this.#images}/disk`);
  }

  /** The lines of the application, and of the scripts' function `report`, on the present disk. */
  get report(): string {
    return fs.readFileSync(`${this.#images}/report`, 'utf8');
  }

  /** The cuts that were recorded so far. */
  get cuts(): PowerCut[] {
    return readCuts(`${this.#images}/cuts/list`, this.report);
  }

  /** From now on, each sync of a script leaves a cut. What was written before is safe. */
  beginCuts(): void {
    run('sync', '--file-system', this.disk);
    fs.mkdirSync(`${this.#images}/cuts`);
  }

  /** Starts a script, and resolves when `line` is reported. The script goes on until `kill`. */
  async runUntil(line: string, script: string): Promise<void> {
    const from = this.report.length;
    this.#start(script);
    await this.until(line, () => this.report.includes(`${line}\n`, from));
  }

  /** Waits for a condition. Rejects, with the log, when a script or the application has failed. */
  async until(what: string, holds: () => boolean): Promise<void> {
    const deadline = performance.now() + WAIT_MS;
    while (!holds()) {
      const failure = /^failed: .*/m.exec(this.report)?.[0];
      if (failure !== undefined || performance.now() > deadline)
        throw new Error(`Waiting for "${what}" ${failure ?? 'timed out'}\n${this.#log}`);
      await setTimeout(25);
    }
  }

  /** Kills the scripts and all that they have started. */
  async kill(): Promise<void> {
    await Promise.all(this.#stops.splice(0).map((stop) => stop()));
  }

  /** Kills the scripts, and records a last cut. */
  async cutNow(): Promise<PowerCut> {
    await this.kill();
    // A sync on another file system leaves the disk as it is.
    await this.runUntil('ended', 'touch end && sync end && report ended');
    return must(this.cuts.at(-1), () => 'No cut was recorded');
  }

  /** Kills the scripts, and replaces the disk by that of a cut. Each cut can be used once. */
  async bootFrom({ image }: PowerCut): Promise<void> {
    await this.kill();
    const kept = `${this.#images}/kept`;
    if (!fs.existsSync(kept)) fs.renameSync(`${this.#images}/cuts`, kept);
    run('umount', this.disk);
    fs.renameSync(path.join(kept, path.basename(image)), `${this.#images}/disk`);
    this.#mount(`${this.#images}/disk`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.kill();
    run('umount', '--recursive', '--lazy', this.#root);
  }

  #mount(image: string): void {
    run('mount', '-t', this.#fileSystem, '-o', FILE_SYSTEMS[this.#fileSystem], image, this.disk);
    fs.writeFileSync(`${this.#images}/report`, '');
    this.#log = '';
  }

  /** The shell is the first process of a PID namespace, which ends with the shell's input. */
  #start(script: string): void {
    const whole = `report() { echo "$*" >> "$POWER_IMAGES/report"; }
      { (${script}) || report "failed: exit code $?"; } 2>&1 &
      read -r _`;
    const child = spawn('unshare', ['--pid', '--kill-child', '--mount-proc', 'sh', '-c', whole], {
      cwd: `${this.#root}/work`,
      stdio: ['pipe', 'pipe', 'inherit'],
      env: {
        ...process.env,
        disk: this.disk,
        TMPDIR: `${this.#root}/tmp`,
        LD_PRELOAD: `${this.#root}/cuts.so`,
        POWER_IMAGES: this.#images,
      },
    });
    child.stdout.setEncoding('utf8').on('data', (text: string) => {
      this.#log = (this.#log + text).slice(-LOG_CHARACTERS_MAX);
    });
    const closed = once(child, 'close');
    this.#stops.push(() => {
      child.stdin.end();
      return closed;
    });
  }
}
