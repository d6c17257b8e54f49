import { QuorliteError } from '../../../base/pure/errors.ts';
import { connectTo } from '../connect.ts';
import type { LoadOptions } from '../options.ts';
import { loadFile, WARNS } from './file.ts';

/** `quorlite load`: resolves with exit code 0 when the load is complete. */
export async function load(options: LoadOptions, file: string | null): Promise<number> {
  const { db, create, convertFts } = options;
  if (file === null && process.stdin.isTTY) {
    const text = 'Cannot load a database from a terminal: name a file, or send it through a pipe';
    throw new QuorliteError('configuration', text);
  }
  await using port = await connectTo(options, db);
  if (create && !(await port.databases.list()).some(({ name }) => name === db)) {
    await port.databases.create(db);
  }
  if (file === null || file === '-') await port.load(process.stdin, { ...WARNS, convertFts });
  else await loadFile(port, file, convertFts);
  return 0;
}
