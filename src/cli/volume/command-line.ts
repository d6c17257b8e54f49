import { shellWord } from '../init/script-steps.ts';

/** Returns a command line for advice. A name that looks like a flag comes last, after `--`. */
export function volumeCommandLine(verb: string, volume: string, flags: readonly string[]): string {
  const name = shellWord(volume);
  const words = volume.startsWith('-') ? [...flags, '--', name] : [name, ...flags];
  return `quorlite volume ${verb} ${words.join(' ')}`;
}
