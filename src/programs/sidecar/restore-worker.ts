// A worker thread that replaces the rows of the replicated tables with the rows from a dump file.

import { workerParent } from '../../base/system/threads.ts';
import { quoted } from '../../sqlite/text/quote.ts';
import { hideTriggers } from './file/hide-triggers.ts';
import { openFile } from './file/install.ts';
import type { Restore } from './restore.ts';
import { keyColumns } from './schema/columns.ts';
import { loadTracked, sharedNames } from './schema/tracked.ts';

const { path, dump } = workerParent<Restore>().data;
const file = openFile(path);
try {
  file.run('ATTACH ? AS dump', dump);
  await file.write(() => {
    // Disable the application's triggers. The dump already contains the rows that they would write.
    hideTriggers(file, { shared: sharedNames(file), captures: true });
    for (const { object, columns } of loadTracked(file)) {
      if (object.sql === null || keyColumns(columns).length === 0) continue;
      const table = quoted(object.name);
      const names = columns.map(({ name }) => quoted(name));
      file.exec(`DELETE FROM main.${table}; INSERT INTO main.${table} (${names.join()})
        SELECT ${names.map((name) => `${table}.${name}`).join()} FROM dump.${table}`);
    }
  });
} finally {
  file[Symbol.dispose]();
}
