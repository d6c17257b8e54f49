// Checks that several tests make. Each reports all moments that are wrong, not only the first.

import assert from 'node:assert/strict';

import type { Site } from '../site.ts';
import * as setup from './setup.ts';

/** Asserts that a fork at each moment has its content. The nodes take turns. */
export function checkForks(
  site: Site,
  moments: setup.Moments,
  nodes: readonly number[] = [1],
): Promise<void> {
  let count = 0;
  return checkMoments(moments, async (name, at) => {
    const n = nodes[count++ % nodes.length];
    assert.ok(n !== undefined);
    const fork = `fork-${crypto.randomUUID()}`;
    await site.json(n, `POST /databases/${name}/fork?to=${fork}&at=${at}`);
    const content = await setup.contentOf(site, fork, n);
    await site.json(n, `DELETE /databases/${fork}`);
    return content;
  });
}

/** Asserts that `quorlite restore` gives the content of each moment. */
export function checkFiles(site: Site, moments: setup.Moments): Promise<void> {
  return checkMoments(moments, (name, at) => setup.archivedContent(site, name, at));
}

/** Waits until the archive has these contents, and asserts that it is whole. */
export async function checkArchived(site: Site, contents: setup.Contents): Promise<void> {
  for (const [name, content] of Object.entries(contents)) {
    await site.eventually(async () =>
      assert.equal(await setup.archivedContent(site, name), content, name),
    );
  }
  await site.call(['archive', 'verify', setup.archiveOf(site)]);
}

async function checkMoments(
  moments: setup.Moments,
  contentAt: (name: string, at: string) => Promise<string>,
): Promise<void> {
  assert.notEqual(moments.length, 0);
  const wrong: string[] = [];
  // Two at a time take their moments from one iterator.
  const left = moments.values();
  const check = async (): Promise<void> => {
    for (const [name, at, content] of left) {
      const found = await contentAt(name, at).catch(String);
      if (found !== content) wrong.push(`${name} at ${at} must be ${content}, but is ${found}`);
    }
  };
  await Promise.all([check(), check()]);
  assert.deepEqual(wrong, []);
}
