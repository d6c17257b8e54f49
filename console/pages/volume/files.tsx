import type { ComponentChildren, JSX } from 'preact';
import { useState } from 'preact/hooks';

import type { FileChange, ListedFile } from '../../../src/volume/browse/answers.ts';
import { fetchFileChanges, fetchFiles, type VolumePlace } from '../../api/volumes.ts';
import { volumeLink, type VolumeRoute } from '../../route.ts';
import { formatBytes, formatDate, formatMoment } from '../../ui/format.ts';
import { Await, Empty, Table } from '../../ui/parts.tsx';
import { REBUILD, useLoad, useSettled } from '../../ui/use-load.ts';
import { Download, lastName } from './download.tsx';

interface Browsed {
  readonly route: VolumeRoute;
  readonly onDownload: (place: VolumePlace) => void;
}

const HEADS = {
  files: ['Name', 'Size', 'Modified', 'Mode', 'Owner', ''],
  changes: ['Path', 'Change', 'Size then', 'Size now', ''],
};

const TONES = { added: 'good', deleted: 'bad', modified: 'warn', unknown: '' };

/** A directory at a moment, or what has changed in it since. */
export function FilesCard({ route }: { readonly route: VolumeRoute }): JSX.Element {
  const { at, path, tab } = route;
  const [typed, setTyped] = useState('');
  const prefix = useSettled(typed);
  const [download, setDownload] = useState<VolumePlace | null>(null);
  const tabOf = (one: VolumeRoute['tab'], title: string): JSX.Element => (
    <a href={volumeLink({ ...route, tab: one })} aria-current={one === tab}>
      {title}
    </a>
  );
  const names = path === '' ? [] : path.split('/');
  return (
    <section class="card volume-files">
      <header>
        <div class="tabs">
          {tabOf('files', at === '' ? 'Files now' : `Files at ${formatMoment(Date.parse(at))}`)}
          {at !== '' && tabOf('changes', 'Changed since')}
        </div>
        {tab === 'files' && (
          <input
            type="search"
            placeholder="Name begins with"
            aria-label="Name begins with"
            maxLength={255}
            value={typed}
            onInput={(event) => setTyped(event.currentTarget.value)}
          />
        )}
      </header>
      <p class="crumbs file-name">
        {[route.volume, ...names].map((name, depth) => (
          <a href={volumeLink({ ...route, path: names.slice(0, depth).join('/') })}>{name}</a>
        ))}
      </p>
      <Pages
        key={JSON.stringify([at, tab, prefix])}
        route={route}
        prefix={prefix}
        onDownload={setDownload}
      />
      {download !== null && <Download place={download} onClose={() => setDownload(null)} />}
    </section>
  );
}

function Pages({ prefix, ...browsed }: Browsed & { readonly prefix: string }): JSX.Element {
  const { route } = browsed;
  /** Where each page before this one has ended. */
  const [ends, setEnds] = useState<readonly string[]>([]);
  const after = ends.at(-1) ?? '';
  const load = async (
    signal: AbortSignal,
  ): Promise<{ rows: ComponentChildren[][]; next: string | null }> => {
    if (route.tab === 'files') {
      const { files, next } = await fetchFiles(route, { after, prefix }, signal);
      return { rows: files.map((file) => fileRow(file, browsed)), next };
    }
    const { changes, next } = await fetchFileChanges(route, after, signal);
    return { rows: changes.map((change) => changeRow(change, browsed)), next };
  };
  const loaded = useLoad(load, after, REBUILD);
  const next = loaded.value?.next ?? null;
  const unchanged = after === '' ? 'Nothing has changed here since' : 'No further change';
  return (
    <>
      <Await loaded={loaded}>
        {({ rows }) =>
          rows.length === 0 ? (
            <Empty title={route.tab === 'files' ? 'No file to show' : unchanged} />
          ) : (
            <Table key={next} head={HEADS[route.tab]} rows={rows} />
          )
        }
      </Await>
      <footer class="row between">
        <button onClick={loaded.reload}>Refresh</button>
        {(after !== '' || next !== null) && (
          <div class="row">
            <span class="muted">Page {ends.length + 1}</span>
            <button disabled={after === ''} onClick={() => setEnds(ends.slice(0, -1))}>
              Previous
            </button>
            <button
              disabled={next === null}
              onClick={() => next !== null && next !== after && setEnds([...ends, next])}
            >
              Next
            </button>
          </div>
        )}
      </footer>
    </>
  );
}

function fileRow(file: ListedFile, browsed: Browsed): ComponentChildren[] {
  return [
    nameCell(file, lastName(file.path), browsed.route),
    sizeOf(file),
    formatDate(file.modified),
    file.mode.toString(8).padStart(4, '0'),
    `${file.uid}:${file.gid}`,
    downloadCell(file, browsed),
  ];
}

function changeRow(
  { path, change, before, now }: FileChange,
  browsed: Browsed,
): ComponentChildren[] {
  const { route } = browsed;
  const file = {
    ...((now ?? before) as ListedFile),
    problem: before?.problem ?? now?.problem ?? null,
  };
  const relative = route.path === '' ? path : path.slice(route.path.length + 1);
  return [
    nameCell(file, relative || '.', route),
    <span class={`badge ${TONES[change]}`}>{change}</span>,
    sizeOf(before),
    sizeOf(now),
    before && downloadCell(before, browsed),
  ];
}

function nameCell(
  { path, kind, target, problem }: ListedFile,
  name: string,
  route: VolumeRoute,
): JSX.Element {
  return (
    <div class="file-name">
      {kind === 'directory' ? (
        <a href={volumeLink({ ...route, path })}>{name}/</a>
      ) : (
        <bdi>{name}</bdi>
      )}
      {kind === 'sqlite' && <span class="badge">SQLite</span>}
      {target !== null && <span class="muted"> → {target}</span>}
      {problem !== null && <p class="muted sentence">{problem}</p>}
    </div>
  );
}

function downloadCell(
  { path, bytes }: ListedFile,
  { route, onDownload }: Browsed,
): JSX.Element | null {
  if (bytes === null) return null;
  return (
    <div class="row end">
      <button onClick={() => onDownload({ ...route, path })}>
        {route.tab === 'files' ? 'Download' : 'Download as it was'}
      </button>
    </div>
  );
}

function sizeOf(file: ListedFile | null): string {
  return formatBytes(file?.bytes ?? undefined);
}
