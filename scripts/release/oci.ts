/**
 * Writes container images as archives of the OCI image layout.
 * See https://github.com/opencontainers/image-spec/blob/main/image-layout.md.
 */

import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { gzipSync } from 'node:zlib';

import { runTool } from './executable.ts';

/** One layer of files. */
export interface ImageLayer {
  readonly content: Uint8Array;
  readonly isCompressed: boolean;
  /** The digest of the uncompressed content. */
  readonly diffId: string;
}

/** The image for one processor. */
export interface ContainerImage {
  readonly architecture: string;
  /** How a container starts: `Entrypoint`, `Env` and so on. */
  readonly config: object;
  readonly layers: readonly ImageLayer[];
}

interface Descriptor {
  readonly mediaType: string;
  readonly digest: string;
  readonly size: number;
}

const TYPE = 'application/vnd.oci.image';

/** With these options, the same files give the same bytes, so machines share unchanged layers. */
const REPEATABLE = ['--sort=name', '--mtime=@0', '--owner=0', '--group=0', '--numeric-owner'];

/** Returns a tar archive of the folder, in which root owns all files. */
export function tarOf(folder: string): Buffer {
  const names = fs.readdirSync(folder).toSorted();
  return execFileSync('tar', [...REPEATABLE, '-c', '-C', folder, ...names], { maxBuffer: 2 ** 30 });
}

/** Returns the layer with the files of a tar archive. */
export function layerOf(tar: Uint8Array, isCompressed: boolean): ImageLayer {
  return { content: isCompressed ? gzipSync(tar) : tar, isCompressed, diffId: digestOf(tar) };
}

/** Writes an archive in which `name` stands for all the `images`. */
export function writeImageArchive(
  file: string,
  name: string,
  images: readonly ContainerImage[],
): void {
  using layout = fs.mkdtempDisposableSync(join(dirname(file), 'layout-'));
  const save = (path: string, value: object): void =>
    fs.writeFileSync(join(layout.path, path), JSON.stringify(value));
  fs.mkdirSync(join(layout.path, 'blobs/sha256'), { recursive: true });
  const stored = images.map((image) => storeImage(layout.path, image));
  const only = stored.length === 1 ? stored[0] : undefined;
  const manifests = stored.map(({ manifest }) => manifest);
  const root = only?.manifest ?? storeJson(layout.path, 'index', indexOf(manifests));
  const annotations = {
    'io.containerd.image.name': name,
    'org.opencontainers.image.ref.name': name,
  };
  save('oci-layout', { imageLayoutVersion: '1.0.0' });
  save('index.json', indexOf([{ ...root, annotations }]));
  // Docker's classic image store reads only this file, which cannot describe several processors.
  if (only !== undefined) save('manifest.json', [{ ...only.forDocker, RepoTags: [name] }]);
  runTool('tar', ...REPEATABLE, '-cf', file, '-C', layout.path, ...fs.readdirSync(layout.path));
}

function storeImage(
  layout: string,
  image: ContainerImage,
): { readonly manifest: object; readonly forDocker: object } {
  const platform = { os: 'linux', architecture: image.architecture };
  const rootfs = { type: 'layers', diff_ids: image.layers.map(({ diffId }) => diffId) };
  const config = storeJson(layout, 'config', { ...platform, config: image.config, rootfs });
  const layers = image.layers.map(({ content, isCompressed }) =>
    storeBlob(layout, `${TYPE}.layer.v1.tar${isCompressed ? '+gzip' : ''}`, content),
  );
  const manifest = { schemaVersion: 2, mediaType: `${TYPE}.manifest.v1+json`, config, layers };
  return {
    manifest: { ...storeJson(layout, 'manifest', manifest), platform },
    forDocker: { Config: pathOf(config), Layers: layers.map(pathOf) },
  };
}

function indexOf(manifests: readonly object[]): object {
  return { schemaVersion: 2, mediaType: `${TYPE}.index.v1+json`, manifests };
}

function storeJson(layout: string, kind: string, value: object): Descriptor {
  return storeBlob(layout, `${TYPE}.${kind}.v1+json`, Buffer.from(JSON.stringify(value)));
}

function storeBlob(layout: string, mediaType: string, content: Uint8Array): Descriptor {
  const descriptor = { mediaType, digest: digestOf(content), size: content.length };
  fs.writeFileSync(join(layout, pathOf(descriptor)), content);
  return descriptor;
}

function pathOf({ digest }: Descriptor): string {
  return `blobs/${digest.replace(':', '/')}`;
}

function digestOf(content: Uint8Array): string {
  return `sha256:${createHash('sha256').update(content).digest('hex')}`;
}
