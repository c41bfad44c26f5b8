// The gateway's web page in Chromium.
import { existsSync } from 'node:fs';
import { join } from 'node:path';

import type { Credentials } from '@daos/s3/testing';
import { chromium, type Browser, type Locator, type Page } from 'playwright-core';

export const CHROMIUM = (process.env['PATH'] ?? '')
  .split(':')
  .map((directory) => join(directory, 'chromium'))
  .find((path) => existsSync(path));
const SCREENSHOTS = process.env['DAOS_TEST_SCREENSHOTS'];

/** Under this name a page is no secure context, like one that comes from another host over plain HTTP. */
export const remote = (url: string): string => url.replace('127.0.0.1', 'files.test');

export class FilesPage {
  /** Exceptions, violations of the content security policy, and requests to other origins. */
  readonly errors: string[] = [];

  private constructor(
    readonly browser: Browser,
    readonly page: Page,
    readonly url: string,
  ) {
    page.on('pageerror', (error) => this.errors.push(error.message));
    page.on('console', (message) => /Content Security|Trusted/.test(message.text()) && this.errors.push(message.text()));
    page.on('request', (request) => /^http/.test(request.url()) && !request.url().startsWith(url) && this.errors.push(request.url()));
  }

  static async open(url: string): Promise<FilesPage> {
    const offline = ['--disable-background-networking', '--disable-component-update', '--disable-sync', '--no-proxy-server'];
    const names = '--host-resolver-rules=MAP files.test 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE 127.0.0.1';
    const browser = await chromium.launch({ executablePath: CHROMIUM!, args: ['--disable-gpu', '--disable-quic', ...offline, names] });
    const context = await browser.newContext({ viewport: { width: 1200, height: 680 }, ignoreHTTPSErrors: true });
    context.setDefaultTimeout(0);
    const page = await context.newPage();
    const opened = new FilesPage(browser, page, url);
    await page.goto(url);
    return opened;
  }

  /** The one on top. */
  get dialog(): Locator {
    return this.page.getByRole('dialog').last();
  }

  button(name: string | RegExp, within: Locator | Page = this.page): Locator {
    return within.getByRole('button', { name, exact: true });
  }

  /** Submits the dialog on top, and waits until it has closed. */
  async confirm(verb: string): Promise<void> {
    const form = this.page.locator('dialog form');
    await this.button(verb, form).click();
    await form.waitFor({ state: 'detached' });
  }

  async signIn({ id, secret }: Credentials): Promise<void> {
    await this.button('Sign out').or(this.button('Sign in')).waitFor();
    if (await this.button('Sign out').isVisible()) await this.button('Sign out').click();
    await this.page.getByLabel('Access key ID').fill(id);
    await this.page.getByLabel('Secret key').fill(secret);
    await this.page.keyboard.press('Enter');
  }

  async go(fragment: string): Promise<void> {
    await this.page.goto(`${this.url}#${fragment}`);
  }

  async search(text: string): Promise<void> {
    await this.page.getByLabel('Search names').fill(text);
    await this.page.keyboard.press('Enter');
  }

  /** Waits until the listing has exactly these names. */
  async shows(...expected: string[]): Promise<void> {
    const names = `[...document.querySelectorAll('[aria-label=Files][aria-busy=false] bdi')].map((name) => name.textContent)`;
    while (JSON.stringify(await this.page.evaluate(names)) !== JSON.stringify(expected)) await this.page.waitForTimeout(100);
  }

  /** Drags files and directories of this host onto the page, and drops them as soon as they are over another element. */
  async drop(...files: string[]): Promise<void> {
    await this.button('Upload files').waitFor();
    const session = await this.page.context().newCDPSession(this.page);
    for (const type of ['dragEnter', 'dragOver', 'drop'] as const) {
      const y = type === 'drop' ? 300 : 10;
      await session.send('Input.dispatchDragEvent', { type, x: 200, y, data: { items: [], files, dragOperationsMask: 1 } });
    }
  }

  /** Waits until the only upload has ended in this state, and dismisses it. Returns what it said. */
  async uploadEnds(state: string): Promise<string> {
    const uploads = this.page.getByRole('region', { name: 'Uploads' });
    await this.button(/^Dismiss/).waitFor();
    const text = await uploads.innerText();
    expect(text).toContain(state);
    await this.button(/^Dismiss/).click();
    await uploads.waitFor({ state: 'detached' });
    return text;
  }

  async screenshot(name: string): Promise<void> {
    if (SCREENSHOTS !== undefined) await this.page.screenshot({ path: join(SCREENSHOTS, `${name}.png`) });
  }
}
