import { messageOf, QuorliteError } from '../../base/pure/errors.ts';
import { connectTo } from '../connect.ts';
import { withRemedy } from '../failure.ts';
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
  if (create && !(await port.databases.list({ match: db })).some(({ name }) => name === db)) {
    await port.databases.create(db);
  }
  try {
    if (file === null || file === '-') await port.load(process.stdin, { ...WARNS, convertFts });
    else await loadFile(port, file, convertFts);
  } catch (error) {
    if (error instanceof QuorliteError && error.code === 'unknown-database')
      throw withRemedy(error, true, 'To create it, add --create');
    const remedy = 'A script adds to a database, and does not replace it: use --db NEW --create';
    throw withRemedy(error, messageOf(error).includes('already exists'), remedy);
  }
  return 0;
}
