import path from 'node:path';

import { findFreePorts } from '../../src/base/net/free-ports.ts';
import { Child } from '../child.ts';
import type { Target } from '../load/connection.ts';
import type {
  LibraryAnswer,
  LibraryOperation,
  LibraryQuestion,
  LibraryResult,
} from './library-process.ts';

type Application = Child<LibraryQuestion, LibraryAnswer>;

const NODES = 3;
const HOST = '127.0.0.1';
const PROCESS = new URL('./library-process.ts', import.meta.url);

/** A cluster of three application processes, each of which embeds a node. */
export class Applications implements AsyncDisposable {
  readonly #applications: readonly Application[] = Array.from(
    { length: NODES },
    (_, at) => new Child<LibraryQuestion, LibraryAnswer>(`application ${at}`, PROCESS),
  );
  #ports: readonly number[] = [];
  #leader = 0;

  /** The leader's HTTP address. */
  get http(): Target {
    return { host: HOST, port: this.#ports[this.#leader] ?? 0 };
  }

  /** Opens the databases in `directory` and creates the tables. `root` has the build to use. */
  async open(directory: string, root: string): Promise<void> {
    this.#ports = await findFreePorts(2 * NODES);
    const addresses = this.#ports.map((port) => `${HOST}:${port}`);
    const peers = addresses.slice(NODES);
    await Promise.all(
      this.#applications.map((application, at) => {
        const http = { listen: addresses[at] ?? '' };
        const node = { id: String(at), listen: peers[at] ?? '', peers, http };
        const options = { directory: path.join(directory, `library-${at}`), ...node };
        return ask(application, { kind: 'open', root, options });
      }),
    );
    const answer = await this.#ask({ kind: 'prepare' });
    if (answer.kind === 'ready') this.#leader = Number(answer.leader);
  }

  /** Measures an operation repeated by concurrent callers inside the leader's process. */
  async measure(
    operation: LibraryOperation,
    callers: number,
    measureMs: number,
  ): Promise<LibraryResult> {
    const answer = await this.#ask({ kind: 'measure', operation, callers, measureMs });
    if (answer.kind !== 'measured')
      throw new Error(`Unexpected response from the application: ${answer.kind}`);
    return answer.result;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#applications.map((each) => each[Symbol.asyncDispose]()));
  }

  #ask(question: LibraryQuestion): Promise<LibraryAnswer> {
    const application = this.#applications[this.#leader];
    if (application === undefined)
      throw new Error('Cannot measure the library: the cluster has no leader');
    return ask(application, question);
  }
}

async function ask(application: Application, question: LibraryQuestion): Promise<LibraryAnswer> {
  const answer = await application.ask(question);
  if (answer.kind === 'failed') throw new Error(`Cannot use the library: ${answer.message}`);
  return answer;
}
