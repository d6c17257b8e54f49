import { LAYERS, TEST_IMPORTS } from '../layers.ts';
import {
  type Finding,
  type Repository,
  type SourceFile,
  isTest,
  resolveFrom,
} from './repository.ts';

/** Checks that each file in src/ imports only what scripts/layers.ts allows for its folder. */
export function checkImports(repository: Repository): Finding[] {
  return repository.sources.filter((file) => file.path.startsWith('src/')).flatMap(checkFile);
}

function checkFile(file: SourceFile): Finding[] {
  const name = layerOf(file.path);
  const layer = LAYERS[name];
  if (layer === undefined) {
    const message = `src/${name} is not a layer: add it to scripts/layers.ts, or move the file`;
    return [{ file: file.path, line: 1, message }];
  }
  const test = isTest(file.path);
  const allowed = [name, ...layer.imports, ...(test ? TEST_IMPORTS : [])];
  return file.imports.flatMap(({ specifier, line }) => {
    const message = specifier.startsWith('.')
      ? checkLocalImport(name, allowed, resolveFrom(file.path, specifier))
      : layer.pure && !test
        ? `${name} is pure and may not import '${specifier}': pass the dependency in as an argument`
        : undefined;
    return message === undefined ? [] : [{ file: file.path, line, message }];
  });
}

function checkLocalImport(
  name: string,
  allowed: readonly string[],
  target: string,
): string | undefined {
  if (!target.startsWith('src/')) {
    return `src/ must not import ${target}, which is outside src/`;
  }
  const other = layerOf(target);
  if (allowed.includes(other)) return undefined;
  return (
    `${name} may not import ${other}: declare what it needs as an interface in ${name}, ` +
    `or allow the import in scripts/layers.ts`
  );
}

/** Returns a file's layer: its folder in src/. A file directly in src/ is its own layer. */
function layerOf(path: string): string {
  return (path.split('/')[1] ?? '').replace(/\.(?:test|suite)\.ts$/, '.ts');
}
