import { VERSION } from '../../../base/pure/version.ts';

/** The name that the image's build gives. With this host, no machine pulls a stranger's image. */
export const DEFAULT_IMAGE: string = `localhost/quorlite:${VERSION}`;

/** Registries allow 255 characters for the name. The rest is for a tag and a digest. */
const LENGTH_MAX = 512;

const HOST = String.raw`(?:[A-Za-z\d.-]+|\[[\da-f:]+\])(?::\d+)?/`;
const TAG = String.raw`:\w[\w.-]{0,127}`;
const DIGEST = String.raw`@sha256:[\da-f]{64}`;
const NAME = new RegExp(`^(?:${HOST})?[a-z0-9][a-z0-9._/-]*(?:${TAG}|${DIGEST}|${TAG}${DIGEST})$`);

/** Whether the text names a container image, with a tag or a digest. */
export function isImageName(text: string): boolean {
  return text.length <= LENGTH_MAX && NAME.test(text);
}
