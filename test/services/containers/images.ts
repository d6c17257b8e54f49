/** The applications of deploy/containers, as images that are assembled from installed programs. */

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';

import { type Application, formOf, HttpApi, installed, PORT } from '../volumes/application.ts';
import { gitea } from '../volumes/gitea.ts';
import { pocketbase } from '../volumes/pocketbase.ts';
import type { ContainerEngine, EngineMachine } from './machine.ts';

/** Its `name` is also that of its image and its volume. Its command runs in the volume. */
export interface ImageApplication extends Pick<
  Application,
  'name' | 'command' | 'setUp' | 'actions' | 'databases' | 'inspect'
> {
  /** The port that the files of deploy/containers publish. */
  readonly port: number;
  readonly health: string;
  readonly settings?: ImageRecipe['settings'];
}

/** An image. The script `make-image` gets its `name`, `port` and `command`. */
export interface ImageRecipe extends Pick<ImageApplication, 'name' | 'port' | 'command'> {
  readonly tag: string;
  /** Lines of a Dockerfile. */
  readonly settings: readonly string[];
}

const api = new HttpApi();

export const GITEA: ImageApplication = {
  ...gitea,
  port: 3000,
  health: '/api/healthz',
  command: `export GITEA_WORK_DIR=/data/gitea USER=app
    ${gitea.command.replaceAll(installed('gitea', 'conda/bin/'), '')}`,
};

export const POCKETBASE: ImageApplication = {
  ...pocketbase,
  port: 8090,
  health: '/api/health',
  command: pocketbase.command.replaceAll(installed('pocketbase/'), ''),
};

export const SHOP: ImageApplication = {
  name: 'shop',
  port: 8000,
  health: '/health',
  command: `exec python3 -m gunicorn --threads 8 --log-level warning \
    --graceful-timeout 3 --bind 127.0.0.1:${PORT} shop`,
  databases: { shop: 'shop.db', queue: 'queue.db' },
  actions: {
    row: async (url, name) => {
      await api.send('POST', `${url}/orders/${name}`);
      return api.shows(`/orders/${name}`, name);
    },
    upload: async (url, name) => {
      await api.send('POST', `${url}/uploads/${name}`, formOf('file', name));
      return api.serves(`/uploads/${name}`, name);
    },
    job: async (url, name) => {
      await api.send('POST', `${url}/invoices/${name}`, formOf('file', name));
      return async (later) => {
        await api.serves(`/invoices/${name}`, name)(later);
        await api.shows(`/orders/${name}`, name)(later);
      };
    },
  },
};

/** Fails the test file unless the script `install` has installed these programs. */
export function needInstalled(...names: readonly string[]): void {
  assert.ok(
    names.every((name) => existsSync(installed(name, 'installed'))),
    `This test needs: test/services/volumes/install ${names.join(' ')}`,
  );
}

/** Gives each machine the image `localhost/NAME:1`, which runs as the user 1000. */
export function loadImage(
  { name, port, command, settings = [] }: ImageApplication,
  engine: ContainerEngine,
  machines: readonly EngineMachine[],
): Promise<void> {
  const recipe = { name, port, command, tag: `localhost/${name}:1` };
  return importImage({ ...recipe, settings: ['USER 1000:1000', ...settings] }, engine, machines);
}

/** Assembles an image, and gives it to each machine. */
export async function importImage(
  { name, port, command, tag, settings }: ImageRecipe,
  engine: ContainerEngine,
  machines: readonly EngineMachine[],
): Promise<void> {
  const words = [name, installed(''), String(port), command];
  const script = join(import.meta.dirname, 'make-image');
  const output = { maxBuffer: Infinity, encoding: 'buffer' } as const;
  const { stdout: archive } = await promisify(execFile)(script, words, output);
  const lines = ['CMD ["web"]', 'ENV PATH=/usr/local/bin:/usr/bin', ...settings];
  const changes = lines.map((line) => `-c '${line}'`).join(' ');
  for (const machine of machines) {
    machine.write('/image.tar', archive);
    await machine.sh(`${engine} import ${changes} /image.tar ${tag}; rm /image.tar`);
  }
}
