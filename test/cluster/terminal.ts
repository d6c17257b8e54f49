import { execFile } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { promisify } from 'node:util';

import { until } from './nodes.ts';
import { MAIN } from './program.ts';

const run = promisify(execFile);

/** Each look at the screen starts a process. */
const LOOK_MS = 100;

/** Returns a reason to skip terminal tests, or null if tmux is installed. */
export async function missingTmux(): Promise<string | null> {
  try {
    await run('tmux', ['-V']);
    return null;
  } catch {
    return 'tmux is not installed (Debian: apt-get install tmux)';
  }
}

/** Runs the quorlite CLI in a 100-column terminal, on a private tmux server. */
export class Terminal implements AsyncDisposable {
  readonly #directory: string;

  constructor(directory: string) {
    this.#directory = directory;
  }

  /** `quorlite` has the words that come before the arguments. */
  static async start(
    args: readonly string[],
    quorlite: readonly string[] = [process.execPath, MAIN],
  ): Promise<Terminal> {
    const directory = await mkdtemp(path.join(tmpdir(), 'quorlite-terminal-'));
    const terminal = new Terminal(directory);
    const size = ['-x', '100', '-y', '40'];
    const state = [`XDG_STATE_HOME=${directory}`, 'NO_COLOR=1'];
    // Keep the tmux pane open after the program exits, so that the exit code can be read.
    const stays = ['set-option', '-g', 'remain-on-exit', 'on'];
    const program = ['env', ...state, ...quorlite, ...args];
    await terminal.#tmux(
      '-f',
      '/dev/null',
      ...stays,
      ';',
      'new-session',
      '-d',
      ...size,
      ...program,
    );
    return terminal;
  }

  /** Types `text`, then presses the named `keys`, such as `Enter`. */
  async type(text: string, ...keys: readonly string[]): Promise<void> {
    // Escape a trailing semicolon, which tmux would treat as a command separator.
    if (text !== '') await this.#tmux('send-keys', '-l', '--', text.replace(/;$/, String.raw`\;`));
    if (keys.length > 0) await this.#tmux('send-keys', ...keys);
  }

  /** Returns the current screen content. */
  async screen(): Promise<string> {
    return (await this.#tmux('capture-pane', '-p')).trimEnd();
  }

  /** Waits until the screen content ends with `end`. Returns the whole screen content. */
  async shows(end: string): Promise<string> {
    let screen = '';
    const look = async (): Promise<string | null> => {
      screen = await this.screen();
      return screen.endsWith(end) ? screen : null;
    };
    try {
      return await until(`"${end}"`, look);
    } catch (cause) {
      throw new Error(`The terminal never showed ${end}. The screen was:\n${screen}`, { cause });
    }
  }

  /** Waits until the output matches, with wrapped lines joined and those above the screen. */
  async matches(pattern: RegExp): Promise<RegExpExecArray> {
    const look = async (): Promise<RegExpExecArray | null> => {
      await setTimeout(LOOK_MS);
      return pattern.exec(await this.#tmux('capture-pane', '-p', '-J', '-S', '-'));
    };
    return await until(String(pattern), look, 120_000).catch(async (cause: unknown) => {
      throw new Error(`The screen was:\n${await this.screen()}`, { cause });
    });
  }

  /** Waits for the program to exit and returns its exit code. */
  async ended(): Promise<number> {
    const format = '#{pane_dead} #{pane_dead_status}';
    return until('the program to exit', async () => {
      const [isDead, code] = (await this.#tmux('display-message', '-p', format)).split(' ');
      return isDead === '1' ? Number(code) : null;
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#tmux('kill-server');
    await rm(this.#directory, { recursive: true, force: true });
  }

  async #tmux(...args: readonly string[]): Promise<string> {
    return (await run('tmux', ['-u', '-S', path.join(this.#directory, 'tmux'), ...args])).stdout;
  }
}
