/**
 * Expands `name` with the search domains in `configuration`, the content of resolv.conf(5). Returns
 * the names in the order to try them. Node does not apply search domains to SRV queries, but
 * Kubernetes users commonly rely on them.
 */
export function fullNames(name: string, configuration: string): readonly string[] {
  if (name.endsWith('.')) return [name];
  const lines = configuration.split('\n').map((line) => line.trim().split(/\s+/));
  const domains = lines.findLast(([word]) => word === 'search' || word === 'domain')?.slice(1);
  const dots = lines
    .filter(([word]) => word === 'options')
    .flat()
    .findLast((word) => word.startsWith('ndots:'));
  const longer = (domains ?? [])
    .filter((domain) => domain !== '.')
    .map((domain) => `${name}.${domain}`);
  const isFull = name.split('.').length > Number(dots?.slice('ndots:'.length) ?? 1);
  return isFull ? [name, ...longer] : [...longer, name];
}
