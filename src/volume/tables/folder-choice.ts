/** Chooses the folder that becomes a volume. */

import { must } from '../../base/pure/assert.ts';
import type { NodeId } from '../../base/pure/ids.ts';
import type { ApplicationIdentity, KnownApplication } from './application-identity.ts';
import type { FolderLayout } from './local-folder.ts';

/** What a node has said about its folder. All is null for a node without an application. */
export interface SurveyedFolder {
  readonly fingerprint: string | null;
  readonly layout: FolderLayout | null;
  readonly application: ApplicationIdentity | null;
}

/** The choice of the node's own folder. */
export interface ChosenFolder {
  readonly kind: 'own';
  readonly fingerprint: string | null;
  /** The nodes whose directories, owners, modes or attributes the volume does not get. */
  readonly preparedOtherwise: readonly NodeId[];
  /** The nodes with the same command, apart from its numbers. */
  readonly applications: readonly KnownApplication[];
}

/** Which folder to move in. */
export type FolderChoice =
  | ChosenFolder
  | { readonly kind: 'elsewhere'; readonly nodes: readonly NodeId[] }
  | { readonly kind: 'different files'; readonly nodes: readonly NodeId[] };

/** Between folders with the same files, the first of these that differs decides, for the larger. */
const CRITERIA = ['xattrs', 'directories', 'otherOwners', 'deniedRights'] as const;

/** Chooses for the node `self`. Unless the files differ, at least one node gets its own folder. */
export function chooseFolder(
  self: NodeId,
  folders: ReadonlyMap<NodeId, SurveyedFolder>,
): FolderChoice {
  const own = must(folders.get(self), () => `The survey lacks node ${self}`);
  const { fingerprint } = own;
  const nodesWith = (test: (folder: SurveyedFolder) => boolean): NodeId[] =>
    [...folders].flatMap(([id, folder]) => (test(folder) ? [id] : [])).sort();
  const owners = nodesWith((one) => one.fingerprint !== null);
  if (new Set(owners.map((id) => folders.get(id)?.fingerprint)).size > 1)
    return { kind: 'different files', nodes: owners };
  if (fingerprint === null && owners.length > 0) return { kind: 'elsewhere', nodes: owners };
  const better = nodesWith(
    (one) => one.fingerprint === fingerprint && hasMoreToLose(one.layout, own.layout),
  );
  if (better.length > 0) return { kind: 'elsewhere', nodes: better };
  const applications: KnownApplication[] = [];
  for (const [node, { application }] of folders)
    if (application !== null && application.commandShape === own.application?.commandShape)
      applications.push({ node, path: application.path, command: application.command });
  const preparedOtherwise = nodesWith(
    ({ layout }) => layout !== null && !isPartOf(layout, own.layout),
  );
  return { kind: 'own', fingerprint, preparedOtherwise, applications };
}

function hasMoreToLose(layout: FolderLayout | null, other: FolderLayout | null): boolean {
  if (layout === null || other === null) return layout !== null;
  const criterion = CRITERIA.find((one) => layout[one] !== other[one]);
  return criterion !== undefined && layout[criterion] > other[criterion];
}

/** An empty folder loses nothing if the top of the other is like it. */
function isPartOf({ digest }: FolderLayout, other: FolderLayout | null): boolean {
  return digest === other?.digest || digest === other?.rootDigest;
}
