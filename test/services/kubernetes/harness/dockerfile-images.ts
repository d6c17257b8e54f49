/**
 * Stands in for `docker build` of deploy/docker and deploy/run, whose base image needs a registry.
 * The settings come from the Dockerfiles, and the programs from this computer.
 */

import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { ROOT } from '../../../../scripts/root.ts';
import { runScript } from './driver.ts';
import { IMAGE_PATH, writeImageFiles } from './images.ts';
import type { Kubernetes } from './kubernetes.ts';

/** Gives the machines `quorlite:local`, and `app:local` with notes.py. Needs `npm run build`. */
export async function importDockerfileImages(kube: Kubernetes): Promise<void> {
  using work = fs.mkdtempDisposableSync(join(tmpdir(), 'quorlite-image-'));
  const [base, top, files] = ['base.tar', 'top.tar', 'files'].map((name) => join(work.path, name));
  await writeImageFiles(base, { name: 'node', port: 0, command: '' });
  await runScript('scripts/standalone.ts', `${files}/opt/quorlite`);
  fs.cpSync(join(ROOT, 'deploy/run/as-app'), `${files}/usr/local/bin/as-app`);
  fs.cpSync(join(ROOT, 'test/services/deploy/notes.py'), `${files}/opt/app/start`);
  fs.chmodSync(`${files}/opt/app/start`, 0o755);
  fs.symlinkSync('/opt/quorlite/bin/quorlite.js', `${files}/usr/local/bin/quorlite`);
  execFileSync('tar', ['-C', files, '-cf', top, '.']);
  const server = fs.readFileSync(join(ROOT, 'deploy/docker/Dockerfile'), 'utf8');
  const lastStage = server.slice(server.lastIndexOf('\nFROM '));
  const application = fs.readFileSync(join(ROOT, 'deploy/run/Dockerfile'), 'utf8');
  await kube.control('image', 'quorlite:local', configOf(lastStage), base, top);
  await kube.control('image', 'app:local', configOf(lastStage + application), base, top);
}

function configOf(dockerfile: string): string {
  const all = (instruction: string): string[] =>
    dockerfile.match(new RegExp(`(?<=^${instruction} ).*`, 'gm')) ?? [];
  const wordsOf = (instruction: string): unknown => JSON.parse(String(all(instruction).at(-1)));
  return JSON.stringify({
    User: all('USER').at(-1),
    WorkingDir: all('WORKDIR').at(-1),
    Env: [IMAGE_PATH, ...all('ENV')],
    Volumes: Object.fromEntries(all('VOLUME').map((path) => [path, {}])),
    Entrypoint: wordsOf('ENTRYPOINT'),
    Cmd: wordsOf('CMD'),
  });
}
