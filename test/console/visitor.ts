import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';

import type { Locator, Page } from 'playwright-core';

/** The path of the Chromium executable, or undefined if none is installed. */
export const CHROMIUM: string | undefined =
  process.env['QUORLITE_CHROMIUM'] ??
  ['/usr/bin/chromium', '/usr/bin/chromium-browser', '/usr/bin/google-chrome'].find(existsSync);

const SHOTS = process.env['QUORLITE_SCREENSHOTS'];

/** Drives the console in a browser, the way a user would. */
export class Visitor {
  readonly page: Page;
  /** Uncaught errors, content security policy violations, and HTTP Basic authentication prompts. */
  readonly problems: string[] = [];

  constructor(page: Page) {
    this.page = page;
    page.setDefaultTimeout(20_000);
    page.on('pageerror', ({ message }) => this.problems.push(message));
    page.on('console', (message) => {
      if (message.text().includes('Content Security')) this.problems.push(message.text());
    });
    page.on('response', (response) => {
      if (response.status() === 401 && 'www-authenticate' in response.headers())
        this.problems.push(`authentication prompt from ${response.url()}`);
    });
  }

  async go(route: string): Promise<void> {
    await this.page.evaluate(`new Promise((done) => {
      if (location.hash === '#/${route}') done();
      addEventListener('hashchange', () => done(), { once: true });
      location.hash = '#/${route}';
    })`);
  }

  async sees(text: string | RegExp): Promise<void> {
    await this.page.getByText(text).first().waitFor();
  }

  row(name: string): Locator {
    return this.page.locator('tr', { has: this.page.locator('td:first-child', { hasText: name }) });
  }

  /** Presses a button with the keyboard. */
  async press(name: string, within: Page | Locator = this.page): Promise<void> {
    await within.getByRole('button', { name, exact: true, disabled: false }).press('Enter');
  }

  async follow(name: string): Promise<void> {
    await this.page.getByRole('link', { name, exact: true }).click();
  }

  /** Presses a button, and returns the file that the browser then saves. */
  async downloaded(button: string, within: Locator): Promise<Buffer> {
    const [download] = await Promise.all([
      this.page.waitForEvent('download'),
      this.press(button, within),
    ]);
    await this.page.getByRole('dialog').waitFor({ state: 'detached' });
    return readFileSync(await download.path());
  }

  /** Fills fields by their labels, and submits their form. */
  async submit(fields: Readonly<Record<string, string>>): Promise<void> {
    const form = this.page.locator('form');
    for (const [label, value] of Object.entries(fields))
      await form.getByLabel(label).and(this.page.locator('input, textarea')).fill(value);
    await this.page.keyboard.press('Enter');
  }

  /** Gives a file to the open form. */
  async choose(name: string, buffer: Buffer): Promise<void> {
    await this.page.locator('[type=file]').setInputFiles({ name, mimeType: 'text/csv', buffer });
  }

  /** Returns the values in the grid. */
  cells(): Promise<string[]> {
    return this.page.locator('.grid td[title]').allTextContents();
  }

  /** Exports the rows on the page, and returns the downloaded file. */
  async exported(format: string): Promise<string> {
    await this.press('Export');
    const dialog = this.page.getByRole('dialog');
    await dialog.getByLabel('Format').selectOption(format);
    return String(await this.downloaded('Export', dialog));
  }

  /** Replaces the text of the editor, and presses `key`. */
  async run(sql: string, key = 'ControlOrMeta+Enter'): Promise<void> {
    await this.page.locator('.cm-content').press('ControlOrMeta+a');
    // Delete the selection before typing. If highlighted text is overwritten directly, Chromium
    // adds an inline style, which is reported as a content security policy violation.
    await this.page.keyboard.press('Backspace');
    await this.page.keyboard.insertText(sql);
    await this.page.keyboard.press(key);
  }

  /**
   * If QUORLITE_SCREENSHOTS is set, saves screenshots of the page in each theme and screen width.
   */
  async shoot(name: string): Promise<void> {
    if (SHOTS === undefined) return;
    for (const [size, width] of Object.entries({ narrow: 390, wide: 1280 })) {
      await this.page.setViewportSize({ width, height: 800 });
      for (const colorScheme of ['dark', 'light'] as const) {
        await this.page.emulateMedia({ colorScheme });
        const file = path.join(SHOTS, `${name}-${size}-${colorScheme}.png`);
        await this.page.screenshot({ path: file, fullPage: true, caret: 'initial' });
      }
      if (await this.page.evaluate('document.documentElement.scrollWidth > innerWidth'))
        this.problems.push(`${name} is wider than a ${size} screen`);
    }
  }
}
