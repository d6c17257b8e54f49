import { type PreviewServer, preview } from 'vite';

/** Serves the built site on the loopback interface. `vitepress preview` would listen on all. */
export function serveSite(site: string, base: string, port: number): Promise<PreviewServer> {
  return preview({
    configFile: false,
    appType: 'mpa',
    base,
    build: { outDir: site },
    preview: { host: '127.0.0.1', port },
  });
}
