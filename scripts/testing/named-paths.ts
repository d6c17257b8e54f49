import { readFileSync } from 'node:fs';
import { join, posix } from 'node:path';

import { listFiles } from '../files.ts';

/** Matches a path with a folder or an extension, in quotes or after a folder in a template. */
const QUOTED_PATH = /(?:['"`]|\}\/)([\w-]*[./][\w./-]+)(?=['"`$*])/g;

/** Finds the files that source code names, in imports and in other strings. */
export class NamedPaths {
  /** All files of the repository. */
  readonly files: ReadonlySet<string>;
  readonly #root: string;
  readonly #named = new Map<string, readonly string[]>();

  constructor(root: string) {
    this.#root = root;
    this.files = new Set(listFiles(root));
  }

  /** Returns the files that `file` names: relative to itself, to the repository or to `src`. */
  namedBy(file: string): readonly string[] {
    const named = this.#named.get(file) ?? this.#read(file);
    this.#named.set(file, named);
    return named;
  }

  #read(file: string): readonly string[] {
    if (!file.endsWith('.ts')) return [];
    const text = readFileSync(join(this.#root, file), 'utf8');
    const folders = [posix.dirname(file), '', 'src'];
    return [...text.matchAll(QUOTED_PATH)]
      .flatMap(([, name]) => folders.map((folder) => posix.join(folder, String(name))))
      .filter((path) => this.files.has(path));
  }
}
