import type { JSX } from 'preact';
import { useState } from 'preact/hooks';

import { fetchFile, type VolumePlace } from '../../api/volumes.ts';
import { Dialog } from '../../ui/dialog.tsx';
import { formatBytes } from '../../ui/format.ts';
import { Failure, Notice } from '../../ui/parts.tsx';
import { save } from '../../ui/save.ts';
import { REBUILD, useLoad } from '../../ui/use-load.ts';

/** Returns the last name of a path. */
export function lastName(path: string): string {
  return path.slice(path.lastIndexOf('/') + 1);
}

/** Downloads a file, and saves it only if it is complete. Closing the dialog cancels that. */
export function Download({
  place,
  onClose,
}: {
  readonly place: VolumePlace;
  readonly onClose: () => void;
}): JSX.Element {
  const [bytes, setBytes] = useState(0);
  const run = async (signal: AbortSignal): Promise<string | null> => {
    const { blob, warning } = await fetchFile(place, signal, setBytes);
    save(blob, lastName(place.path));
    if (warning === null) onClose();
    return warning;
  };
  const loaded = useLoad(run, '', REBUILD);
  return (
    <Dialog title="Download" onClose={onClose}>
      <p class="file-name">{place.path}</p>
      {loaded.value !== null && (
        <Notice tone="warn" title="The file is saved, but needs another">
          {loaded.value}.
        </Notice>
      )}
      <Failure error={loaded.error} />
      {loaded.value === null && loaded.error === null && (
        <label>
          {formatBytes(bytes)} received
          <progress />
        </label>
      )}
    </Dialog>
  );
}
