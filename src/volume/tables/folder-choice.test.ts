import assert from 'node:assert/strict';
import { test } from 'node:test';

import { digestsOfCommand } from './application-identity.ts';
import { chooseFolder, type SurveyedFolder } from './folder-choice.ts';
import type { FolderLayout } from './local-folder.ts';

const UNPREPARED: SurveyedFolder = { fingerprint: null, layout: null, application: null };

function folderOf(fingerprint: string | null, given: Partial<FolderLayout>): SurveyedFolder {
  const usual = { xattrs: 0, directories: 1, otherOwners: 0, deniedRights: 2, rootDigest: '{}' };
  return {
    ...UNPREPARED,
    fingerprint,
    layout: { ...usual, ...given, digest: JSON.stringify(given) },
  };
}

test('chooseFolder() takes the folder that has most to lose, and names others that differ', () => {
  for (const [a, b, preparedOtherwise] of [
    [folderOf(null, {}), UNPREPARED, []],
    [folderOf(null, { directories: 3 }), folderOf(null, {}), []],
    [folderOf(null, { otherOwners: 1 }), folderOf(null, { deniedRights: 6 }), ['b']],
    [folderOf('files', { xattrs: 1 }), folderOf('files', { directories: 2 }), ['b']],
    [folderOf('files', {}), folderOf(null, { directories: 9 }), ['b']],
  ] as const) {
    const folders = new Map(Object.entries({ a, b }));
    const { fingerprint } = a;
    assert.deepEqual(chooseFolder('a', folders), {
      kind: 'own',
      fingerprint,
      preparedOtherwise,
      applications: [],
    });
    assert.deepEqual(chooseFolder('b', folders), { kind: 'elsewhere', nodes: ['a'] });
  }
});

test('chooseFolder() counts commands that differ only in numbers as one application', () => {
  const folders = new Map<string, SurveyedFolder>();
  for (const [node, command] of Object.entries({
    a: 'shop 3001',
    b: 'shop 3002',
    c: 'wiki 3001',
  })) {
    const application = {
      path: `/${node}`,
      isNamed: false,
      ...digestsOfCommand(command.split(' ')),
    };
    folders.set(node, { ...UNPREPARED, application });
  }
  const choice = chooseFolder('a', folders);
  assert.deepEqual(choice.kind === 'own' && choice.applications.map(({ node }) => node), [
    'a',
    'b',
  ]);
});
