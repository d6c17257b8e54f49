import { AREAS, FOLDERS, PURE } from '../areas.ts';
import {
  type Finding,
  type Repository,
  type SourceFile,
  isTest,
  resolveFrom,
} from './repository.ts';

/** Checks that each file in src/ imports only what scripts/areas.ts allows. */
export function checkImports(repository: Repository): Finding[] {
  return repository.sources.filter((file) => file.path.startsWith('src/')).flatMap(checkFile);
}

function checkFile({ path, imports }: SourceFile): Finding[] {
  if (rankOf(path) < 0) {
    const message = `${path} is in no area: move it to one of ${AREAS.join(', ')}`;
    return [{ file: path, line: 1, message }];
  }
  if (areaOf(path) in FOLDERS && placeOf(path) < 0 && !isTest(path)) {
    const message = `give the folder ${folderOf(path)} its place in scripts/areas.ts`;
    return [{ file: path, line: 1, message }];
  }
  return imports.flatMap(({ specifier, line }) => {
    const message = problemOf(path, specifier);
    return message === null ? [] : [{ file: path, line, message }];
  });
}

function problemOf(path: string, specifier: string): string | null {
  const target = specifier.startsWith('.') ? resolveFrom(path, specifier) : null;
  if (target !== null && !target.startsWith('src/'))
    return `src/ must not import ${target}, which is outside src/`;
  if (target !== null && rankOf(target) > rankOf(path)) {
    const [own, other] = [areaOf(path), areaOf(target)];
    return `${own} may not import ${other}: declare what it needs as an interface in ${own}`;
  }
  if (isPure(path) && !isTest(path) && (target === null || !isPure(target)))
    return `this folder is pure and may not import '${specifier}': pass it in as an argument`;
  const isInArea = target !== null && areaOf(target) === areaOf(path);
  if (isInArea && !isTest(path) && placeOf(target) > placeOf(path))
    return `${folderOf(path)} may not import ${folderOf(target)}, which comes later in its area`;
  return null;
}

function areaOf(path: string): string {
  return path.split('/')[1] ?? '';
}

function folderOf(path: string): string {
  const [, , folder = '', file] = path.split('/');
  return file === undefined ? '.' : folder;
}

/** Returns the position of a file's folder in its area, or -1. */
function placeOf(path: string): number {
  const places = FOLDERS[areaOf(path)]?.split(' ') ?? [];
  return places.findIndex((place) => place.split('+').includes(folderOf(path)));
}

/** Returns the position of a file's area, or -1. The package's entry point comes after `node`. */
function rankOf(path: string): number {
  const isEntry = /^src\/index(?:\.test)?\.ts$/.test(path);
  return isEntry ? AREAS.indexOf('node') + 0.5 : AREAS.indexOf(areaOf(path));
}

function isPure(path: string): boolean {
  return PURE.some((folder) => path.startsWith(`src/${folder}/`));
}
