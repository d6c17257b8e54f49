/** Reads the ConfigMap and the Secrets. The service tests have Kubernetes read them. */
export function filesOf(manifest: string): Record<string, string> {
  const files: Record<string, string> = {};
  const entry = /^ {2}"(.+?)": (?:\|\n((?:(?: {4}.*)?\n)+)|(".*"))/gm;
  for (const [, name = '', block, quoted = ''] of manifest.matchAll(entry))
    files[name] = block?.replaceAll(/^ {4}/gm, '') ?? (JSON.parse(quoted) as string);
  return files;
}
