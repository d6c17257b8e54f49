import type { JSX } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';

import type { VolumeTimeline } from '../../../src/volume/browse/answers.ts';
import { fetchJson } from '../../api/http.ts';
import { partOf } from '../../api/volumes.ts';
import { volumeLink, type VolumeRoute } from '../../route.ts';
import { Await, Card, Empty } from '../../ui/parts.tsx';
import { REBUILD, SURVEY, useLoad } from '../../ui/use-load.ts';
import { Chart } from './chart.tsx';
import { zoomAround } from './periods.ts';
import type { AskedRestore } from './restore.tsx';

interface TimeCardProps {
  readonly route: VolumeRoute;
  /** The other volumes of the same application. */
  readonly siblings: readonly string[];
  /** False until the node has shown that it has the chosen moment. */
  readonly mayRestore: boolean;
  readonly onAsk: (asked: AskedRestore) => void;
}

/** The chart of a volume, with the controls that choose a moment and go back to it. */
export function TimeCard({ route, siblings, mayRestore, onAsk }: TimeCardProps): JSX.Element {
  const { volume, at } = route;
  const [zooms, setZooms] = useState<readonly Record<string, string>[]>([]);
  const query = zooms.at(-1) ?? {};
  // The chart stands still while a moment is chosen.
  const loaded = useLoad(
    (signal) => fetchJson<VolumeTimeline>(partOf(volume, 'timeline'), { query, signal }),
    JSON.stringify([query, at === '']),
    at === '' ? SURVEY : REBUILD,
  );
  const momentMs = Date.parse(at) || Infinity;
  const pick = (ms: number): void => {
    const time = ms === Infinity ? '' : new Date(ms).toISOString();
    location.replace(volumeLink({ ...route, at: time, tab: at === '' ? 'changes' : route.tab }));
  };
  const mayZoom = loaded.value !== null && loaded.value.stepMs > 1;
  const zoom = (direction: 'in' | 'out'): void => {
    if (direction === 'out') setZooms(zooms.slice(0, -1));
    else if (mayZoom) setZooms([...zooms, zoomAround(loaded.value, momentMs)]);
  };
  const tools = (
    <>
      <button disabled={!mayZoom} onClick={() => zoom('in')}>
        Zoom in
      </button>
      <button disabled={zooms.length === 0} onClick={() => zoom('out')}>
        Zoom out
      </button>
    </>
  );
  const last = loaded.value?.restores[0];
  return (
    <Card title="Changes over time" aside={tools}>
      <Await loaded={loaded}>
        {(timeline) =>
          timeline.historyFrom === null ? (
            <NoHistory />
          ) : (
            <Chart timeline={timeline} momentMs={momentMs} onPick={pick} onZoom={zoom} />
          )
        }
      </Await>
      <footer class="row between">
        <MomentField momentMs={momentMs} onPick={pick} />
        <div class="row">
          {last !== undefined && (
            <button
              onClick={() => onAsk({ kind: 'undo', time: last.time, siblings: last.together })}
            >
              Undo the restore
            </button>
          )}
          <button
            class="primary"
            disabled={!mayRestore}
            onClick={() => onAsk({ kind: 'restore', time: at, siblings })}
          >
            Restore to this moment
          </button>
        </div>
      </footer>
    </Card>
  );
}

function NoHistory(): JSX.Element {
  return (
    <Empty title="This node lacks the history of the volume">
      The node is new, or a database of the volume has its history switched off.
    </Empty>
  );
}

function MomentField({
  momentMs,
  onPick,
}: {
  readonly momentMs: number;
  readonly onPick: (ms: number) => void;
}): JSX.Element {
  const field = useRef<HTMLInputElement>(null);
  const typedMs = (): number => Date.parse(field.current?.value ?? '');
  // Setting the value at each render would discard a time that is half typed.
  useEffect(() => {
    if (field.current === null || typedMs() === momentMs) return;
    field.current.value = momentMs === Infinity ? '' : localText(momentMs);
  }, [momentMs]);
  const onChange = (): void => {
    if (typedMs() > 0) onPick(typedMs());
  };
  return (
    <div class="row">
      <label class="row muted">
        Moment
        <input ref={field} type="datetime-local" step="0.001" onChange={onChange} />
      </label>
      <button disabled={momentMs === Infinity} onClick={() => onPick(Infinity)}>
        Now
      </button>
    </div>
  );
}

function localText(ms: number): string {
  return new Date(ms - new Date(ms).getTimezoneOffset() * 60_000).toISOString().slice(0, -1);
}
