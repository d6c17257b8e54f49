import { SETTING_ROWS } from '../../src/sqlite/request/volume-settings.ts';
import { DRIVER } from '../../src/volume/kubernetes/names.ts';
import { tableOf } from './markdown.ts';

const INTRODUCTION = `# Settings of a volume

Each name is a flag of [\`volume create\`](options.md#volume-create), \`set\` and \`fork\`.
In Kubernetes, it is a parameter of a class, and after \`${DRIVER}/\` an annotation of a claim.
"At once" means as soon as the volume's holder hears of it, which can be after \`set\` returns.
`;

/** Returns the page that says where each setting of a volume can be given. */
export function volumeSettingsPage(): string {
  const field = '[JSON field](volume-routes.md)';
  const head = ['name', field, 'a change applies', '`run` and `dev`', 'Kubernetes'];
  const rows = SETTING_ROWS.map(({ flag, name, applies, atOnce, aboutInRun, inKubernetes }) => [
    `\`${flag}\``,
    `\`${name}\``,
    atOnce === undefined ? applies : `${applies}; \`${atOnce}\` at once`,
    aboutInRun === undefined ? '' : 'yes',
    inKubernetes ? 'yes' : '',
  ]);
  return `${INTRODUCTION}\n${tableOf(head, rows)}`;
}
