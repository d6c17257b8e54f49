import { must } from '../../src/base/pure/assert.ts';
import { type Finding, type Repository, resolveFrom } from './repository.ts';

/**
 * Finds the imports in src/ that close a cycle. Unlike the linter, this check also follows
 * `import()`, as a call and as a type.
 */
export function checkCycles(repository: Repository): Finding[] {
  const sources = repository.sources.filter(({ path }) => path.startsWith('src/'));
  const unvisited = new Map(sources.map(({ path, imports }) => [path, imports]));
  const findings: Finding[] = [];
  const visit = (file: string, importers: readonly string[]): void => {
    const imports = must(unvisited.get(file), () => `${file} is visited twice`);
    unvisited.delete(file);
    const chain = [...importers, file];
    for (const { specifier, line } of imports) {
      if (!specifier.startsWith('.')) continue;
      const target = resolveFrom(file, specifier);
      if (unvisited.has(target)) visit(target, chain);
      else if (chain.includes(target)) {
        const cycle = [file, ...chain.slice(chain.indexOf(target))].join(' -> ');
        const message = `import cycle ${cycle}: move what they share to a file of its own`;
        findings.push({ file, line, message });
      }
    }
  };
  for (const file of unvisited.keys()) visit(file, []);
  return findings;
}
