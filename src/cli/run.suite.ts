import { mock } from 'node:test';

import { run } from './run.ts';

interface Ended {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

/** Runs a command line in this process, and captures the text that it prints. */
export function runAndListen(args: readonly string[]): Promise<Ended> {
  return listenTo(() => run(args));
}

/** Runs the function of a command, and captures the text that it prints. */
export async function listenTo(command: () => Promise<number>): Promise<Ended> {
  const written = { stdout: '', stderr: '' };
  const captures = (['stdout', 'stderr'] as const).map((name) => {
    const write = process[name].write.bind(process[name]);
    return mock.method(process[name], 'write', (piece: string | Uint8Array) => {
      // The test runner sends its own reports as bytes.
      if (typeof piece !== 'string') return write(piece);
      written[name] += piece;
      return true;
    });
  });
  try {
    return { code: await command(), ...written };
  } finally {
    for (const capture of captures) capture.mock.restore();
  }
}
