import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';

let directory: string | null = null;

/** Returns the directory for the databases' temporary files. It is removed at process exit. */
export function temporaryDirectory(): string {
  if (directory !== null) return directory;
  const made = mkdtempSync(`${tmpdir()}/quorlite-sim-`);
  process.once('exit', () => {
    rmSync(made, { recursive: true, force: true });
  });
  directory = made;
  return made;
}
