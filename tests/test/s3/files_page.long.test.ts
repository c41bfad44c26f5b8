import { execFile } from 'node:child_process';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';

import { daosInit, type Daos } from '@daos/client';
import { seededRandom } from '@daos/gurt';
import type { Credentials } from '@daos/s3/testing';

import { TempSystem } from '../../src/index.js';
import { TestGateway, createKey } from '../../src/s3.js';
import { CHROMIUM, FilesPage, remote } from './files_page.js';

const LARGE = seededRandom(1).bytes(17_000_000);
const SVG = `<svg xmlns="http://www.w3.org/2000/svg" width="640" height="280"><path d="M0 0h640v280H0z" fill="#e3edfc"/>
  <path d="M0 190 90 120l60 50 120-120 110 130 90-80 170 110v70H0z" fill="#a9c4f2"/><circle cx="540" cy="60" r="22" fill="#fff"/>
  <path d="M0 280v-40l170-90 110 80 120-70 240 100v20z" fill="#2f6fde"/><script>document.title = localStorage.ran = 'ran'</script></svg>`;
const HTML = `<title>inert</title><script>document.title = localStorage.ran = 'ran'</script>`;

(CHROMIUM === undefined ? describe.skip : describe)('the web page of a gateway in Chromium', () => {
  let temp: TempSystem, daos: Daos, gateway: TestGateway, key: Credentials, ui: FilesPage;

  beforeAll(async () => {
    temp = await TempSystem.shared();
    key = await createKey(temp);
    gateway = await TestGateway.start(temp, key, ['--web', '127.0.0.1:0', '--workers', '2', '--allow-anonymous']);
    [daos, ui] = await Promise.all([daosInit({ agentDir: temp.system.agentDir }), FilesPage.open(remote(gateway.webUrl))]);
  });
  afterEach(() => expect(ui.errors.splice(0)).toEqual([]));
  afterAll(async () => {
    await Promise.all([ui.browser.close(), gateway.stop(), daos.close()]);
    await temp.remove();
  });

  const pathOf = (name: string): string => `/projects/${name.split('/').map(encodeURIComponent).join('/')}`;
  const stored = async (name: string): Promise<Buffer> => (await gateway.send(`GET ${pathOf(name)}`)).body;
  const put = async (name: string, body: string, type = 'text/plain'): Promise<void> =>
    expect(await gateway.outcome(`PUT ${pathOf(name)}`, { body, headers: { 'content-type': type } })).toBe('200');
  const previews = (text: string): Promise<void> => ui.page.getByRole('group', { name: 'Preview' }).getByText(text).waitFor();
  const snapshot = async (name: string): Promise<void> => {
    await using container = await (await daos.poolConnect('tank')).contOpen('projects', { mode: 'rw' });
    await container.createSnapshot({ name });
  };

  it('refuses a wrong secret, signs in without crypto.subtle, and stays signed in over a reload', async () => {
    expect(await ui.page.evaluate('typeof crypto.subtle')).toBe('undefined');
    await ui.signIn({ ...key, secret: 'not the secret' });
    expect(await ui.page.getByRole('alert').innerText()).toMatch(/Check the secret key/);
    await ui.screenshot('sign_in');
    await ui.signIn(key);
    await ui.page.getByRole('link', { name: 'home' }).waitFor();
    await ui.page.reload();
    await ui.page.getByRole('link', { name: 'home' }).waitFor();
  });

  it('creates a bucket by keyboard alone', async () => {
    const { keyboard } = ui.page;
    for (const press of ['Tab', 'Enter']) await keyboard.press(press);
    await keyboard.type('No\n');
    expect(await ui.dialog.getByRole('alert').innerText()).toMatch(/3 to 63 lowercase/);
    await keyboard.press('Control+A');
    await keyboard.type('projects\n');
    await ui.page.getByText('Nothing is here yet').waitFor();
    expect(await gateway.outcome('HEAD /projects')).toBe('200');
  });

  it('uploads a dropped directory, large files in parts, and asks before it replaces', async () => {
    const source = join(temp.work, 'survey');
    await mkdir(join(source, 'empty'), { recursive: true });
    await mkdir(join(source, 'a b'));
    await Promise.all([writeFile(join(source, 'a b/ü+%&#?.txt'), 'text'), writeFile(join(source, 'scan.bin'), LARGE)]);
    await ui.drop(source);
    expect(await ui.uploadEnds('Uploaded')).toContain('3 files · 17 MB');
    await ui.page.getByRole('link', { name: 'survey' }).click();
    await ui.shows('a b', 'empty', 'scan.bin');
    const { body, headers } = await gateway.send('GET /projects/survey/scan.bin');
    expect([body.equals(LARGE), headers.etag, String(await stored('survey/a b/ü+%&#?.txt'))]).toEqual([
      true,
      expect.stringMatching(/-2"$/),
      'text',
    ]);
    await ui.page.locator('[type=file][multiple]').setInputFiles({ name: 'scan.bin', mimeType: 'text/plain', buffer: Buffer.from('new') });
    await ui.confirm('Replace');
    await ui.uploadEnds('Uploaded');
    expect(String(await stored('survey/scan.bin'))).toBe('new');
  });

  it('shows the progress of an upload, and aborts a canceled one', async () => {
    const uploads = async (): Promise<number> => String((await gateway.send('GET /projects?uploads')).body).split('<Upload>').length - 1;
    await writeFile(join(temp.work, 'canceled.bin'), LARGE);
    await ui.page.route(/partNumber=1&/, () => undefined);
    await ui.drop(join(temp.work, 'canceled.bin'));
    await ui.page.locator('[role=progressbar][aria-valuenow="1"]').waitFor();
    await ui.screenshot('uploading');
    expect(await uploads()).toBe(1);
    await ui.button('Cancel the upload of canceled.bin').click();
    await ui.uploadEnds('Canceled');
    await ui.page.unrouteAll();
    expect([await uploads(), await gateway.outcome('HEAD /projects/survey/canceled.bin')]).toEqual([0, '404']);
  });

  it('downloads a file, and shares it by a link that expires', async () => {
    await ui.page.getByRole('link', { name: 'a b' }).click();
    const [download] = await Promise.all([ui.page.waitForEvent('download'), ui.button(/^Download ü/).click()]);
    expect([download.suggestedFilename(), await readFile(await download.path(), 'utf8')]).toEqual([
      expect.stringMatching(/^ü\+%&#.\.txt$/),
      'text',
    ]);
    await ui.button('ü+%&#?.txt').click();
    await ui.button('Share').click();
    await ui.page.getByLabel('Expires after').selectOption('1 hour');
    const link = await ui.page.getByLabel('Link').inputValue();
    await ui.screenshot('share');
    const fetched = (url: string): Promise<unknown> =>
      ui.page.evaluate(`fetch(${JSON.stringify(url)}).then((response) => response.text())`);
    expect([await fetched(link), await fetched(link.replace('Expires=3600', 'Expires=3601'))]).toEqual([
      'text',
      expect.stringContaining('SignatureDoesNotMatch'),
    ]);
    for (const open of [1, 0]) {
      await ui.page.keyboard.press('Escape');
      await ui.page.getByRole('dialog').nth(open).waitFor({ state: 'detached' });
    }
    expect(await ui.page.evaluate('document.activeElement.textContent')).toBe('ü+%&#?.txt');
  });

  it('keeps names text, and runs no uploaded HTML or SVG with its origin', async () => {
    const name = '<img src=x onerror=alert(1)>\u0001.html';
    await Promise.all([
      put(`site/${name}`, HTML, 'text/html'),
      put('site/image.svg', SVG, 'image/svg+xml'),
      put('site/page', HTML, 'text/html'),
    ]);
    await ui.go('bucket=projects&prefix=site/');
    await ui.shows(name, 'image.svg', 'page');
    const other = await ui.page.context().newPage();
    await ui.button('page').click();
    await previews('<script>');
    await ui.button('Close').click();
    await ui.button('image.svg').click();
    const image = ui.dialog.getByRole('img', { name: 'image.svg' });
    await image.waitFor();
    expect(
      await ui.page.evaluate(`(async (image) => (await image.decode(), image.naturalWidth))(document.querySelector('dialog img'))`),
    ).toBe(640);
    const link = (await image.getAttribute('src'))!;
    await ui.button('Close').click();
    await other.goto(link);
    expect(await other.evaluate('[origin, document.title]')).toEqual(['null', '']);
    await put('site/image.svg', HTML, 'text/html');
    await other.reload();
    expect(await other.evaluate('[origin, document.title]')).toEqual(['null', 'inert']);

    // The S3 endpoint serves a page as it always has, with another origin.
    expect(await gateway.outcome('PUT /projects/site/page?acl', { headers: { 'x-amz-acl': 'public-read' }, body: '' })).toBe('200');
    await other.goto(`${remote(gateway.url)}/projects/site/page`);
    expect(await other.title()).toBe('ran');
    expect((await other.goto(`${ui.url}projects/site/page`))!.status()).toBe(403);
    expect(await ui.page.evaluate('localStorage.ran')).toBeUndefined();
    await other.close();
  });

  it('filters by prefix, and deletes files and directories', async () => {
    await ui.page.getByLabel('Filter by prefix').fill('<');
    await ui.shows('<img src=x onerror=alert(1)>\u0001.html');
    await put('site/deep/er/<&>', '');
    await ui.page.getByRole('link', { name: 'projects' }).click();
    await ui.shows('site', 'survey');
    await ui.page.getByLabel('Select all').check();
    await ui.button('Delete').click();
    await ui.confirm('Delete');
    await ui.page.getByText('Nothing is here yet').waitFor();
    expect(String((await gateway.send('GET /projects?list-type=2')).body)).toContain('<KeyCount>0<');
  });

  it('finds a deleted file in a snapshot, and restores it', async () => {
    await put('reports/budget.csv', 'item,cost\ndisks,1200\n');
    await snapshot('before-cleanup');
    await gateway.send('DELETE /projects/reports/budget.csv');
    await ui.button('Refresh').click();
    const view = ui.page.getByLabel('Show', { exact: true });
    await view.selectOption((await view.locator('option', { hasText: 'before-cleanup' }).getAttribute('value'))!);
    await ui.page.getByRole('link', { name: 'reports' }).click();
    await ui.button('budget.csv').click();
    await previews('disks,1200');
    await ui.button(/^Restore the copy in the snapshot/).click();
    await ui.screenshot('snapshot');
    await ui.confirm('Restore');
    expect(String(await stored('reports/budget.csv'))).toBe('item,cost\ndisks,1200\n');
    await ui.button('Close').click();
  });

  it('turns versioning on, and restores a version of a deleted file', async () => {
    await ui.go('bucket=projects&prefix=reports/');
    await ui.button('Turn on').click();
    await ui.confirm('Turn on');
    await ui.page.getByText('Versioning on').waitFor();
    for (const text of ['first draft', 'second draft']) await put('reports/summary.md', text);
    await gateway.send('DELETE /projects/reports/summary.md');
    await ui.page.getByLabel('Show', { exact: true }).selectOption('Current and deleted files');
    await ui.button('summary.md').click();
    await previews('This file is deleted');
    const versions = ui.page.getByRole('region', { name: 'Versions' }).getByRole('listitem');
    await versions.nth(2).getByTitle('Preview').click();
    await previews('first draft');
    expect(await versions.allInnerTexts()).toEqual([/Deleted/, /12 B/, /11 B/].map((text) => expect.stringMatching(text)));
    await ui.button(/^Restore/, versions.nth(2)).click();
    await ui.confirm('Restore');
    await versions.nth(3).waitFor();
    expect(String(await stored('reports/summary.md'))).toBe('first draft');
    await ui.button('Close').click();
  });

  it('undeletes a file without a copy, also behind many versions of another, and deletes a version for good', async () => {
    for (let i = 0; i < 210; i++) await put('notes/busy', '');
    for (const text of ['old', 'newer']) await put('notes/lost', text);
    const idOfCurrent = async () => (await gateway.send('HEAD /projects/notes/lost')).headers['x-amz-version-id'];
    const id = await idOfCurrent();
    await gateway.send('DELETE /projects/notes/lost');
    await ui.go('bucket=projects&prefix=notes/');
    await ui.page.getByLabel('Show', { exact: true }).selectOption('Current and deleted files');
    await ui.button('lost').click();
    const versions = ui.page.getByRole('region', { name: 'Versions' }).getByRole('listitem');
    await ui.button(/^Restore/, versions.nth(1)).click();
    await ui.confirm('Restore');
    await previews('newer');
    expect(await idOfCurrent()).toBe(id);
    await versions.nth(1).getByTitle('Preview').click();
    await previews('old');
    await ui.button('Delete version').click();
    await ui.confirm('Delete');
    await previews('newer');
    expect(String((await gateway.send('GET /projects?versions&prefix=notes%2Flost')).body).match(/<VersionId>/g)).toHaveLength(1);
    await ui.button('Close').click();
  });

  it('fits the width of a phone', async () => {
    for (const year of [2025, 2026]) await put(`reports/${year}/notes.txt`, 'notes');
    for (const name of ['field notes from the second survey of the northern ridge.txt', 'readings.csv', 'stations.json'])
      await put(`reports/${name}`, 'text');
    for (const body of [SVG.replace(/<circle.*?>/, ''), `${SVG}\n`]) await put('reports/elevation.svg', body, 'image/svg+xml');
    await snapshot('weekly');
    await put('reports/elevation.svg', SVG, 'image/svg+xml');
    const overflows = `[document.documentElement, ...document.querySelectorAll('dialog')].some((each) => each.scrollWidth > each.clientWidth)`;
    for (const width of [360, 1200]) {
      await ui.page.setViewportSize({ width, height: 680 });
      await ui.go('keys');
      await ui.page.getByText('Your key', { exact: true }).waitFor();
      expect(await ui.page.evaluate(overflows)).toBe(false);
      await ui.screenshot(`keys_${width}`);
      await ui.go('bucket=projects&prefix=reports/');
      await ui.button('elevation.svg').waitFor();
      expect(await ui.page.evaluate(overflows)).toBe(false);
      await ui.screenshot(`directory_${width}`);
      await ui.button('elevation.svg').click();
      await Promise.all([
        ui.dialog.getByText('weekly').waitFor(),
        ui.dialog.getByText('Current').waitFor(),
        ui.dialog.getByRole('img').waitFor(),
      ]);
      expect(await ui.page.evaluate(overflows)).toBe(false);
      await ui.screenshot(`file_${width}`);
      await ui.button('Close').click();
    }
  });

  it('creates a limited key, gives it exactly its rights, and revokes it', async () => {
    await ui.go('keys');
    await ui.button('New key').click();
    await ui.page.getByLabel('Buckets or prefixes').fill('projects/reports/2026/');
    await ui.screenshot('new_key');
    await ui.confirm('Create');
    const [id = '', secret = ''] = await Promise.all(
      ['Access key ID', 'Secret key'].map((name) => ui.dialog.getByLabel(name).inputValue()),
    );
    await ui.button('Close').click();
    await ui.go('');
    await ui.signIn({ id, secret });
    await ui.page.getByRole('link', { name: 'projects/reports/2026/' }).click();
    await ui.shows('notes.txt');
    expect(await ui.button('Upload files').count()).toBe(0);
    await ui.page.getByRole('link', { name: 'reports' }).click();
    expect(await ui.page.getByRole('alert').innerText()).toMatch(/limits of the access key/);
    await ui.go('keys');
    await ui.signIn(key);
    await ui.button(`Revoke ${id}`).click();
    await ui.confirm('Revoke');
    expect(await gateway.outcome('GET /projects/reports/2026/notes.txt', { key: { id, secret } })).toBe('403 InvalidAccessKeyId');
    await ui.button('Sign out').click();
    expect(await ui.page.evaluate('sessionStorage.length')).toBe(0);
  });

  it('works over TLS', async () => {
    const certificate = join(temp.work, 'cert.pem');
    const request = 'req -x509 -newkey rsa:2048 -nodes -days 2 -subj /CN=files.test'.split(' ');
    await promisify(execFile)('openssl', [...request, '-keyout', `${certificate}.key`, '-out', certificate]);
    const secure = await TestGateway.start(temp, key, [
      '--web',
      '127.0.0.1:0',
      '--tls-cert',
      certificate,
      '--tls-key',
      `${certificate}.key`,
    ]);
    try {
      await ui.page.goto(`${remote(secure.webUrl)}#bucket=projects&prefix=reports/2026/`);
      await ui.signIn(key);
      await ui.shows('notes.txt');
      expect(new Set(ui.errors.splice(0).map((url) => new URL(url).origin))).toEqual(
        new Set([`https://files.test:${new URL(secure.webUrl).port}`]),
      );
    } finally {
      await secure.stop();
    }
  });
});
