import { QuorliteError } from '../../../base/pure/errors.ts';
import { piecesOf } from '../../../sdk/api/databases.ts';
import type { HttpPort } from '../../../sdk/remote/http-port.ts';
import { Progress } from '../progress.ts';

/** Loads `file`, a SQLite database or a script, into a database, and shows progress. */
export async function loadFile(port: HttpPort, file: string): Promise<void> {
  const progress = await Progress.of(file);
  try {
    await loadPieces(port, progress.count(piecesOf(file)), file);
  } finally {
    progress.clear();
  }
  progress.finish(progress.counted);
}

/** Loads the content of `name`. @throws {QuorliteError} `invalid-request` if it is empty */
export async function loadPieces(
  port: HttpPort,
  pieces: AsyncIterable<Uint8Array>,
  name: string,
): Promise<void> {
  // A pipe has no size, so count the bytes. An empty upload changes nothing.
  let bytes = 0;
  async function* counted(): AsyncGenerator<Uint8Array> {
    for await (const piece of pieces) {
      bytes += piece.length;
      yield piece;
    }
  }
  await port.load(counted());
  if (bytes === 0)
    throw new QuorliteError('invalid-request', `Cannot load ${name}: the file is empty`);
}
