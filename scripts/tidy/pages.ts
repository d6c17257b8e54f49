import { type Finding, type Repository, isTest, lineAt } from './repository.ts';

const REFERENCE = /(docs\/|quorlite help )([\w/-]+\.md)/g;

/** Checks that the program's texts name existing pages, by the command that prints them. */
export function checkPages(repository: Repository): Finding[] {
  const findings: Finding[] = [];
  const shipped = repository.texts.filter(({ path }) => /^docs\/(?!internals\/)/.test(path));
  for (const { path, text, comments } of repository.sources) {
    if (!path.startsWith('src/') || isTest(path)) continue;
    for (const { 0: reference, 1: form, 2: page, index } of text.matchAll(REFERENCE)) {
      if (comments.startsWith(reference, index)) continue;
      const place = { file: path, line: lineAt(text, index) };
      if (form === 'docs/')
        findings.push({ ...place, message: `users have no docs/: write "quorlite help ${page}"` });
      else if (!shipped.some((file) => file.path.endsWith(`/${page}`)))
        findings.push({ ...place, message: `there is no page docs/${page}` });
    }
  }
  return findings;
}
