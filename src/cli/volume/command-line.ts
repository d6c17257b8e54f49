import { shellWord } from '../../base/pure/shell-word.ts';

/** Returns a command line for advice. A name that looks like a flag comes last, after `--`. */
export function volumeCommandLine(
  verb: string,
  volumes: readonly string[],
  flags: readonly string[],
): string {
  const names = volumes.map((volume) => shellWord(volume));
  const hasHyphen = volumes.some((volume) => volume.startsWith('-'));
  const words = hasHyphen ? [...flags, '--', ...names] : [...names, ...flags];
  return `quorlite volume ${verb} ${words.join(' ')}`;
}
