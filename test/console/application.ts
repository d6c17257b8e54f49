import { rmSync, writeFileSync } from 'node:fs';

import { Deployed } from '../cluster/run/deployed.ts';
import { Machines } from '../cluster/run/machines.ts';
import type { Visitor } from './visitor.ts';

/** Starts a cluster with an application, and uses its page of the console. */
export async function operateApplication(user: Visitor): Promise<void> {
  await using machines = await Machines.make(3);
  const app = new Deployed(machines);
  for (const at of [0, 1, 2]) app.install(at, ['--exclude', '<b>cache</b>']);
  const { nodes } = await app.shows(0, /^(?=.*serving)(\w+ ){2}\w+$/);
  const next = nodes.findIndex(({ state }) => state === 'standby');
  const dialog = user.page.getByRole('dialog');
  const order = async (button: string, confirmation = button): Promise<void> => {
    await user.press(button);
    await user.press(confirmation, dialog);
    await dialog.waitFor({ state: 'detached' });
  };
  user.page.setDefaultTimeout(60_000);
  await user.page.goto(`${machines.url(0)}/console/#/application`);
  await user.row('<b>cache</b>').getByText('not protected').waitFor();
  await user.row('app').getByText('protected', { exact: true }).waitFor();

  app.deploy(next, '2');
  await order(`Move to m${next}`, 'Move');
  await user.sees(`The application is serving on m${next}, in version 2`);
  await user.sees('Cannot start version 1 after version 2');
  await user.sees('No node is ready to take over');
  await user.shoot('application');

  await order('Stop');
  await user.sees('The application is stopped');
  writeFileSync(machines.path(next, 'broken'), '');
  await user.press('Start');
  await user.press('Start', dialog);
  await dialog.getByText('it exited with code 7').waitFor();
  await user.press('Cancel', dialog);
  await user.go('overview');
  await user.page.locator('.card > .findings').getByText('The application is down').waitFor();
  await user.shoot('application-down');
  await user.page.keyboard.press('a');
  await user.sees('All other files');
  rmSync(machines.path(next, 'broken'));
  await user.sees('The application is serving');
  await user.sees('At its last failure, the application exited with code 7');
}
