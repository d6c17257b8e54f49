import { type Finding, type Repository } from './repository.ts';

/** Paths and hosts that are specific to the author's machine. */
const PLACES: readonly { readonly pattern: RegExp; readonly instead: string }[] = [
  {
    pattern: /\/(?:work|root|Users\/\w+|home\/\w+)\/(?=[\w.])/,
    instead: 'this line refers to a machine-specific folder: use a path inside the repository',
  },
  {
    pattern: /\.\.\/shared(?![\w.-])|\bresearch\/[\w-]+\.md\b/,
    instead: 'this line refers to a file outside the repository: summarize its content instead',
  },
  {
    pattern: /:\/\/[^\s/'"]*?\b(?:registry|artifactory|nexus|verdaccio)[.:]/i,
    instead: 'this line contains a package registry URL: move it to your local npm configuration',
  },
];

/** Reports references to machine-specific paths and hosts. */
export function checkPlaces(repository: Repository): Finding[] {
  return repository.texts.flatMap((file) =>
    file.lines.flatMap((text, i) =>
      PLACES.filter(({ pattern }) => pattern.test(text)).map(({ instead }) => ({
        file: file.path,
        line: i + 1,
        message: instead,
      })),
    ),
  );
}
