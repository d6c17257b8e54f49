import { piecesOf } from '../../../sdk/api/databases.ts';
import type { HttpPort } from '../../../sdk/remote/http-port.ts';
import { Progress } from '../progress.ts';

/** Loads `file`, a SQLite database or a script, into a database, and shows progress. */
export async function loadFile(port: HttpPort, file: string): Promise<void> {
  const progress = await Progress.of(file);
  try {
    await port.load(progress.count(piecesOf(file)));
  } finally {
    progress.clear();
  }
  progress.finish(progress.counted);
}
