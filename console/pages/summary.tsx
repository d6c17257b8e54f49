import type { JSX } from 'preact';

import type { ApplicationReport } from '../../src/base/pure/application-report.ts';
import { standbysText } from '../../src/cli/doctor/application.ts';
import type { Examination } from '../../src/cli/doctor/examine.ts';
import { fetchExamination } from '../api/findings.ts';
import { fetchJson } from '../api/http.ts';
import { fetchVolumes } from '../api/volumes.ts';
import type { PageProps } from '../state.ts';
import { formatNumber } from '../ui/format.ts';
import { Await } from '../ui/parts.tsx';
import { SURVEY, useLoad } from '../ui/use-load.ts';
import { Findings } from './findings.tsx';
import { Redundancy } from './redundancy.tsx';
import { VolumeList } from './volume/list.tsx';

const TONES: Readonly<Record<string, string>> = { serving: 'good', down: 'bad' };

/** The top of the overview: what `doctor` finds, the application, the volumes and the archive. */
export function Summary({ session }: PageProps): JSX.Element {
  const examination = useLoad(fetchExamination, '', SURVEY);
  // If one of these two fails, a finding says so.
  const application = useLoad(
    (signal) => fetchJson<ApplicationReport>('/application', { signal }),
    '',
    SURVEY,
  );
  const status = useLoad(fetchVolumes, '', SURVEY);
  const report = application.error === null ? application.value : null;
  const volumes = status.error === null ? (status.value?.volumes ?? []) : [];
  const redundancy = examination.error === null ? (examination.value?.redundancy ?? null) : null;
  return (
    <>
      <Await loaded={examination}>
        {({ findings }) => (
          <Findings
            findings={findings}
            mayDismiss={session.permissions.includes('databases')}
            onDismissed={examination.reload}
          />
        )}
      </Await>
      {redundancy !== null && <Redundancy report={redundancy} />}
      {report !== null && report.state !== 'none' && (
        <section class="card strip">
          <h2>Application</h2>
          <span class={`badge ${TONES[report.state] ?? 'warn'}`}>{report.state}</span>
          <span>
            {report.node !== null && `On ${report.node}. `}
            <span class="muted">{standbysText(report)}</span>
          </span>
          <a href="#/application">Details</a>
        </section>
      )}
      {volumes.length > 0 && <VolumeList volumes={volumes} />}
      {examination.value !== null && <Archive {...examination.value} />}
    </>
  );
}

function Archive({ findings, seen }: Examination): JSX.Element | null {
  const archives = seen.flatMap(({ status }) => status.archive ?? []);
  const archive = archives.find(({ isWriter }) => isWriter) ?? archives[0];
  // Without a majority, another finding covers the lack of a writer.
  const level =
    findings.find(({ check }) => check === 'archive')?.level ?? (archive ? 'error' : 'unknown');
  const [tone, state] = {
    ok: ['good', 'current'],
    unknown: ['', 'being checked'],
    warning: ['warn', 'incomplete'],
    error: ['bad', 'behind'],
  }[level];
  if (seen.length === 0) return null;
  return (
    <section class="card strip">
      <h2>Archive</h2>
      <span class={`badge ${tone}`}>{archive === undefined ? 'none' : state}</span>
      {archive === undefined ? (
        <span class="muted">
          With <code>--archive</code>, the data survives the loss of all machines.
        </span>
      ) : (
        <span>
          {archive.url}{' '}
          <span class="muted">
            {archive.isWriter
              ? `is ${formatNumber(Math.round(archive.lagMs / 1000))} s behind`
              : 'has no writer'}
          </span>
        </span>
      )}
    </section>
  );
}
