import v8 from 'node:v8';
import { runInNewContext } from 'node:vm';

let gc: ((options: object) => void) | null = null;

/** Collects this thread's garbage now. `last-resort` also returns empty pages to the system. */
export function collectGarbage(flavor: 'minor' | 'regular' | 'last-resort'): void {
  if (gc === null) {
    // Only a context that is created after the flag was set has the function.
    v8.setFlagsFromString('--expose-gc');
    gc = runInNewContext('gc') as (options: object) => void;
  }
  gc(flavor === 'minor' ? { type: 'minor' } : { type: 'major', execution: 'sync', flavor });
}

/** Collects all generations, and waits until the dead buffers are freed. */
export function collectBuffers(): void {
  collectGarbage('regular');
  // Buffers are freed in the background, and the next collection waits for that.
  collectGarbage('minor');
}
