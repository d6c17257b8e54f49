import { must } from '../../base/pure/assert.ts';
import type { WaitMode } from '../core/wait-rule.ts';
import { AwaitedCountFile } from './awaited-counts.ts';

/** A file that was never written means the first. */
const MODES: readonly WaitMode[] = ['strict', 'fsync', 'gate', 'behind'];

/** Passes a volume's `WaitMode` from the node to the mount, whose next call then sees it. */
export class WaitModeFile {
  readonly #file: AwaitedCountFile;

  constructor(stateFolder: string) {
    this.#file = new AwaitedCountFile(stateFolder, 'waits');
  }

  read(): WaitMode {
    const number = this.#file.read();
    return must(MODES[number], () => `No mode of waiting has the number ${number}`);
  }

  write(mode: WaitMode): void {
    this.#file.write(MODES.indexOf(mode));
  }

  close(): void {
    this.#file.close();
  }
}
