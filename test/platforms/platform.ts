/** Runs the installed package with another Node, and with the programs of another system. */

import assert from 'node:assert/strict';
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { promisify } from 'node:util';

import { until } from '../cluster/nodes.ts';
import { sh } from '../volume/volume-test.ts';
import { PROGRAM_CHECKS } from './system-uses.ts';

/** The folder that the script `install` fills. */
export const DOWNLOADS = join(homedir(), '.cache/quorlite/platforms');

/** A version of Node, and a set of system programs. */
export interface PlatformChoice {
  readonly node: 'oldest' | 'previous' | 'usual';
  readonly system: 'debian-12' | 'debian-13' | 'busybox';
}

/** This limit only ends a test that hangs. */
const WAIT_MS = 120_000;

/** The targets of links among the system's programs. */
const LINKED = ['busybox', 'dash'];

/** A folder in which shell commands find `quorlite`, `node`, and the application as `app`. */
export class Platform {
  readonly root: string;
  readonly #environment: NodeJS.ProcessEnv;

  constructor(root: string) {
    this.root = root;
    this.#environment = {
      PATH: `${root}/bin:/usr/bin:/usr/sbin`,
      TMPDIR: `${root}/tmp`,
      NODE_COMPILE_CACHE: `${root}/../compiled`,
      QUORLITE_MACHINE: 'none',
    };
  }

  /** Replaces /usr for good, so the caller must have its own mount namespace. */
  static async enter(application: string, { node, system }: PlatformChoice): Promise<Platform> {
    const root = fs.mkdtempSync(join(application, 'test-'));
    const runtime = node === 'usual' ? process.execPath : join(DOWNLOADS, node, 'node');
    const usr = join(DOWNLOADS, system, 'usr');
    const programs = [...Object.keys(PROGRAM_CHECKS), ...LINKED]
      .flatMap((name) => [`bin/${name}`, `sbin/${name}`])
      .filter((file) => fs.existsSync(join(usr, file)));
    await sh(
      root,
      `test -L /bin
       chmod 755 . .. ../..; mkdir -m 1777 tmp; mkdir bin usr; touch bin/node
       mount --bind '${runtime}' bin/node
       ln -s ../../node_modules/.bin/quorlite bin
       cp '${import.meta.dirname}/application.mjs' .
       printf '#!/bin/sh\\nexec node --no-warnings ${root}/application.mjs "$@"' > bin/app
       chmod +x bin/app
       mount -t tmpfs -o mode=755 none /run
       mknod -m 666 /run/fuse c 10 229; mount --bind /run/fuse /dev/fuse
       mount -t tmpfs -o mode=755 none usr; mkdir usr/{bin,sbin,lib,lib64}
       for one in lib lib64; do mount --bind -o ro '${usr}'/$one usr/$one; done
       for one in ${programs.join(' ')}; do cp -a '${usr}'/$one usr/$one; done
       mount --rbind usr /usr`,
    );
    return new Platform(root);
  }

  /** Runs a script, and returns its output. */
  async run(script: string): Promise<string> {
    const options = { cwd: this.root, env: this.#environment, timeout: WAIT_MS };
    const { stdout } = await promisify(execFile)('/bin/sh', ['-ec', script], options);
    return stdout.trim();
  }

  /** Starts a command in a folder. The test fails if the command ends before it gets a signal. */
  start(folder: string, command: string): ChildProcess {
    const cwd = join(this.root, folder);
    fs.mkdirSync(cwd, { recursive: true });
    const script = `exec ${command.replaceAll('\n', ' ')}`;
    const child = spawn('/bin/sh', ['-c', script], {
      cwd,
      env: this.#environment,
      stdio: ['ignore', 'inherit', 'inherit'],
    });
    return child.once('exit', (code) => assert(child.killed, `${folder} exited with ${code}`));
  }
}

/** Sends a signal, and returns the exit code. */
export async function stop(child: ChildProcess, signal: NodeJS.Signals): Promise<number | null> {
  child.kill(signal);
  const [code] = await once(child, 'exit');
  return code;
}

/** Repeats an attempt until it succeeds. */
export function eventually<T>(attempt: () => Promise<T>): Promise<T> {
  let failure: unknown;
  const look = (): Promise<T | null> =>
    attempt().catch((error: unknown) => {
      failure = error;
      return delay(300, null);
    });
  return until('a success', look, WAIT_MS).catch((timeout: unknown) => {
    throw new AggregateError([timeout, failure]);
  });
}

/** Repeats a GET until it succeeds, and returns the body. */
export function answerOf(address: string): Promise<string> {
  return eventually(async () => {
    const response = await fetch(`http://${address}`, { signal: AbortSignal.timeout(WAIT_MS) });
    const text = await response.text();
    assert(response.ok, `${address}: ${response.status} ${text}`);
    return text;
  });
}
