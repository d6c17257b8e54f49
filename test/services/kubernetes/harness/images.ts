import { execFile } from 'node:child_process';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';

import { type ImageRecipe, needInstalled } from '../../containers/images.ts';
import { installed } from '../../volumes/application.ts';
import type { Kubernetes } from './kubernetes.ts';

/** The variable with which a container finds the programs of `writeImageFiles`. */
export const IMAGE_PATH = 'PATH=/usr/local/bin:/usr/bin';

type Recipe = Pick<ImageRecipe, 'name' | 'port' | 'command'>;

/** Gives the machines the image `NAME:local` of `GITEA` or `POCKETBASE`, unless they have it. */
export async function ensureImage(kube: Kubernetes, recipe: Recipe): Promise<void> {
  const tag = `${recipe.name}:local`;
  const present = await kube.on('m3', 'ctr --namespace k8s.io images list --quiet');
  if (present.includes(`/library/${tag}`)) return;
  needInstalled(recipe.name);
  using work = fs.mkdtempDisposableSync(join(tmpdir(), 'quorlite-image-'));
  const layer = join(work.path, 'layer.tar');
  await writeImageFiles(layer, recipe);
  const config = { User: '1000:1000', Env: [IMAGE_PATH], Cmd: ['web'] };
  await kube.control('image', tag, JSON.stringify(config), layer);
}

/** Writes a tar file with BusyBox, bash, and the programs that `make-image` adds for the recipe. */
export async function writeImageFiles(file: string, recipe: Recipe): Promise<void> {
  const script = join(import.meta.dirname, '../../containers/make-image');
  const words = [recipe.name, installed(''), String(recipe.port), recipe.command];
  await promisify(execFile)('sh', ['-c', '"$@" >"$0"', file, script, ...words]);
}
