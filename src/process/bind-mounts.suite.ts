/** Ordinary folders and files that the table of mounts shows as parts of volumes. */

import fs from 'node:fs';
import { tmpdir } from 'node:os';
import type { TestContext } from 'node:test';

import { markServed, markServedMounts } from './folders.ts';

/** A folder in which this process serves a volume. */
export interface BindMounts {
  readonly root: string;
  /** Returns how often the table of mounts has been read. */
  readonly tableReads: () => number;
}

/** The reason to skip a test that needs `bindMounts`, or false. */
export const WITHOUT_MOUNTS: string | false = process.platform !== 'linux' && 'it needs Linux';

const OWN_MARK = '7000000001000000002';

/**
 * Makes a folder for the test `t`. The own volume is at `data`, and is bound at `second` and at the
 * file `single.db`. `earlier` is left from an earlier tenure, and `other` belongs to another node.
 * Each of those folders has a file `a.db`, and `link.db` leads to that in `second`.
 */
export function bindMounts(t: TestContext): BindMounts {
  const stack = new DisposableStack();
  t.after(() => stack.dispose());
  const root = fs.realpathSync(stack.use(fs.mkdtempDisposableSync(`${tmpdir()}/quorlite-`)).path);
  const folders = ['data', 'second', 'earlier', 'other'];
  for (const folder of folders) fs.mkdirSync(`${root}/${folder}`);
  for (const file of ['single.db', ...folders.map((folder) => `${folder}/a.db`)])
    fs.writeFileSync(`${root}/${file}`, Buffer.alloc(512));
  fs.symlinkSync('second/a.db', `${root}/link.db`);
  const table = `1 0 8:1 / / rw - ext4 /dev/vda rw
2 1 0:50 / ${root}/data rw - fuse.quorlite quorlite:data:${OWN_MARK} rw
3 1 0:50 /uploads ${root}/second rw - fuse.quorlite quorlite:data:${OWN_MARK} rw
4 1 0:50 /a.db ${root}/single.db rw - fuse.quorlite quorlite:data:${OWN_MARK} rw
5 1 0:51 / ${root}/earlier rw - fuse.quorlite quorlite:data:7000000001000000001 rw
6 1 0:52 / ${root}/other rw - fuse.quorlite quorlite:data:7000000009000000002 rw
`;
  const { readFileSync } = fs;
  let reads = 0;
  t.mock.method(fs, 'readFileSync', (...given: Parameters<typeof readFileSync>) => {
    if (given[0] !== '/proc/self/mountinfo') return readFileSync(...given);
    reads++;
    return table;
  });
  stack.use(markServed(`${root}/data`));
  stack.use(markServedMounts(OWN_MARK));
  return { root, tableReads: () => reads };
}
