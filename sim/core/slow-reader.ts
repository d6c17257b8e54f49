import { Runner } from '../../src/sqlite/execute/runner.ts';
import { DEFAULT_LIMITS } from '../../src/sqlite/execute/work.ts';
import type { BaseFile } from '../../src/sqlite/pages/base-file.ts';
import { PageReader } from '../../src/sqlite/pages/page-reader.ts';
import { READER_SETTINGS } from '../../src/sqlite/pages/settings.ts';
import type { PageVersions } from '../../src/sqlite/pages/versions.ts';
import type { Work } from '../../src/sqlite/request/command.ts';
import { MemoryFiles } from '../../src/sqlite/wasm/memory-files.ts';
import { loadModule } from '../../src/sqlite/wasm/module.ts';
import { Sqlite } from '../../src/sqlite/wasm/sqlite.ts';

/** All slow readers share one SQLite instance, because creating one takes milliseconds. */
const shared: { sqlite: Sqlite | null; reader: PageReader | null } = { sqlite: null, reader: null };

/**
 * Simulates a slow reader thread. Pins the committed state now, and returns a function that runs
 * one read on that state later.
 *
 * @throws if the read finds a corrupted page
 */
export function beginRead(versions: PageVersions, base: BaseFile): (work: Work) => Uint8Array {
  const number = versions.readers.add();
  const reader = new PageReader(versions.share, number, base);
  reader.begin();
  return (work) => {
    try {
      return read(reader, work);
    } finally {
      reader.end();
      reader.close();
      versions.readers.remove(number);
    }
  };
}

function read(reader: PageReader, work: Work): Uint8Array {
  shared.reader = reader;
  shared.sqlite ??= makeSqlite();
  const connection = shared.sqlite.open('reader', { readOnly: true });
  try {
    connection.exec(READER_SETTINGS.text);
    // A constant clock is enough, because results do not depend on time.
    const runner = new Runner(connection, { now: () => 0, recorder: null, version: () => NaN });
    return runner.run({ ...work, mode: 'read' }, DEFAULT_LIMITS).results.slice();
  } catch (error) {
    shared.sqlite.forgetFailure();
    throw error;
  } finally {
    connection.close();
  }
}

function makeSqlite(): Sqlite {
  const temporary = new MemoryFiles();
  return new Sqlite({
    module: loadModule(),
    heapBytesMax: 67_108_864,
    files: {
      open: (name, heap) =>
        name === null ? temporary.open(null, heap) : (shared.reader?.open(heap) ?? null),
      exists: (name) => name === 'reader',
      remove: () => {},
    },
    clock: () => 0,
    random: (into) => into.fill(0),
  });
}
