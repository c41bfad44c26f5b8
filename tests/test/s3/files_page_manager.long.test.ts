import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';

import { seededRandom } from '@daos/gurt';
import { until } from '@daos/gurt/testing';

import { TestGateway, createKey } from '../../src/s3.js';
import { CHROMIUM, FilesPage, remote } from './files_page.js';
import { Bucket, dfs, keys, local, outcome, read, s3, temp, useGateways } from './fixture.js';
import { setPolicy, statement } from './grants.js';
import { readZip } from './zip_reader.js';

const THREE_PARTS = seededRandom(2).bytes(34_000_000);
const PDF = `%PDF-1.4
1 0 obj<</Type/Catalog/Pages 2 0 R>>endobj
2 0 obj<</Type/Pages/Kids[3 0 R 4 0 R]/Count 2>>endobj
3 0 obj<</Type/Page/Parent 2 0 R/MediaBox[0 0 300 200]>>endobj
4 0 obj<</Type/Page/Parent 2 0 R/MediaBox[0 0 300 200]>>endobj
trailer<</Root 1 0 R>>
%%EOF`;

(CHROMIUM === undefined ? describe.skip : describe)('the web page of a gateway as a file manager', () => {
  let web: TestGateway, ui: FilesPage;

  afterAll(() => Promise.all([ui.browser.close(), web.stop()]));
  useGateways();
  beforeAll(async () => {
    web = await TestGateway.start(temp, local.key, ['--web', '127.0.0.1:0']);
    ui = await FilesPage.open(remote(web.webUrl));
    await ui.signIn(local.key);
  });
  afterEach(async () => {
    await ui.page.unrouteAll();
    await ui.go('keys');
    expect(ui.errors.splice(0)).toEqual([]);
  });

  const put = async (...all: string[]): Promise<void> => {
    for (const Key of all) await s3.putObject({ Bucket, Key, Body: Buffer.from(Key.endsWith('/') ? '' : Key) });
  };
  const write = (Key: string, Body: string) => s3.putObject({ Bucket, Key, Body });
  const remove = (...all: string[]) => s3.deleteObjects({ Bucket, Delete: { Objects: all.map((Key) => ({ Key })) } });
  const keepVersions = () => s3.putBucketVersioning({ Bucket, VersioningConfiguration: { Status: 'Enabled' } });
  const history = async (): Promise<unknown[]> => {
    const { Versions = [], DeleteMarkers = [] } = await s3.listObjectVersions({ Bucket });
    return [...Versions.map(({ Key }) => Key), ...DeleteMarkers.map(({ Key }) => `marker ${Key}`)];
  };
  const contents = async () => Object.fromEntries(await Promise.all((await keys()).map(async (key) => [key, String(await read(key!))])));
  const uploadCount = async (): Promise<number> => (await s3.listMultipartUploads({ Bucket })).Uploads?.length ?? 0;
  const visit = (rest = ''): Promise<void> => ui.go(`bucket=${Bucket}${rest}`);
  const command = async (verb: string, ...names: string[]): Promise<void> => {
    for (const name of names) await ui.page.getByLabel(`Select ${name}`, { exact: true }).check();
    await ui.button(verb).click();
  };
  const says = (text: string | RegExp): Promise<void> => ui.dialog.getByText(text).waitFor();
  /** Submits the dialog, and returns why it has failed. */
  const refusal = async (verb: string): Promise<string> => {
    await ui.button(verb, ui.dialog).click();
    return ui.dialog.getByRole('alert').innerText();
  };
  const finish = async (verb: string, result: string): Promise<void> => {
    await ui.button(verb, ui.dialog).click();
    await ui.button('Done').waitFor();
    expect(await ui.dialog.getByRole('status').innerText()).toBe(result);
    await ui.button('Done').click();
  };
  const choose = (...files: [name: string, text: string][]): Promise<void> =>
    ui.page
      .locator('[type=file][multiple]')
      .setInputFiles(files.map(([name, text]) => ({ name, mimeType: 'text/plain', buffer: Buffer.from(text) })));

  it('names what it deletes, and selects no later file of a deleted name', async () => {
    await put('a', 'b', 'c', 'dir/k');
    await visit();
    await command('Delete', 'a', 'dir/');
    await says('is lost');
    expect(await ui.dialog.getByRole('listitem').allInnerTexts()).toEqual(['dir/', 'a']);
    await ui.screenshot('delete');
    await ui.confirm('Delete');
    await ui.page.getByLabel('Select b').check();
    await remove('b');
    await ui.button('Refresh').click();
    await ui.shows('c');
    await put('a', 'b', 'dir/k');
    await ui.button('Refresh').click();
    await ui.shows('dir', 'a', 'b', 'c');
    expect(await ui.page.getByRole('checkbox', { checked: true }).count()).toBe(0);
  });

  it('says that suspending versioning can lose a version', async () => {
    await keepVersions();
    await visit();
    await ui.button('Suspend').click();
    expect(await ui.dialog.innerText()).toContain('is lost for good');
  });

  it('renames and moves with one request each, and replaces nothing', async () => {
    await put('dir/a', 'dir/sub/b', 'f', 'taken');
    const writes: string[] = [];
    await ui.page.route(/./, (route) => (route.request().method() !== 'GET' && writes.push(route.request().method()), route.continue()));
    await visit();
    await command('Rename', 'f');
    await ui.dialog.getByLabel('New name').fill('taken');
    expect(await refusal('Rename')).toMatch(/^taken: this name is taken/);
    await ui.dialog.getByLabel('New name').fill('ü+ &?');
    await ui.confirm('Rename');
    await command('Move', 'dir/', 'ü+ &?');
    await ui.dialog.getByLabel('To directory').fill('/new/place');
    await ui.screenshot('move');
    await ui.confirm('Move');
    await ui.shows('new', 'taken');
    expect(await contents()).toEqual({
      'new/place/dir/a': 'dir/a',
      'new/place/dir/sub/b': 'dir/sub/b',
      'new/place/ü+ &?': 'f',
      taken: 'taken',
    });
    expect(writes).toEqual(Array(4).fill('POST'));
  });

  it('asks before it copies what it cannot rename, and gives that no readers', async () => {
    await put('closed/k');
    await dfs.chmod('/closed', 0o700);
    await visit('&prefix=closed/');
    await command('Move', 'k');
    await ui.dialog.getByLabel('To directory').fill('');
    expect(await refusal('Move')).toMatch(/keeps other users from reading/);
    expect(await keys()).toEqual(['closed/k']);
    await ui.confirm('Copy and delete');
    expect([await keys(), (await dfs.stat('/k')).mode & 0o777]).toEqual([['k'], 0o600]);
  });

  it('does not copy and delete while versioning is suspended', async () => {
    await put('k');
    await s3.putBucketVersioning({ Bucket, VersioningConfiguration: { Status: 'Suspended' } });
    await visit();
    await command('Rename', 'k');
    await says('cannot be done in one step');
    await ui.dialog.getByLabel('New name').fill('new');
    expect([await refusal('Copy and delete'), await keys()]).toEqual([expect.stringMatching(/would destroy earlier versions/), ['k']]);
  });

  it('copies and deletes in a bucket with versioning, keeps a file that changes meanwhile, and continues', async () => {
    await keepVersions();
    await put('dir/', 'dir/a+b', 'dir/busy', 'dir/empty/', 'dir/stuck', 'other/k');
    await ui.page.route(/dir\/(busy|stuck)$/, async (route) => {
      if (route.request().method() !== 'DELETE') return route.continue();
      if (route.request().url().endsWith('stuck')) return route.fulfill({ status: 403 });
      await write('dir/busy', 'changed');
      return route.continue();
    });
    await visit();
    await command('Rename', 'dir/');
    await says('cannot be done in one step');
    await ui.dialog.getByLabel('New name').fill('other');
    expect(await refusal('Copy and delete')).toMatch(/^other\/ exists/);
    await ui.dialog.getByLabel('New name').fill('new');
    await ui.button('Copy and delete').click();
    await says('3 items moved, 2 failed');
    await ui.page.unrouteAll();
    await ui.button('Copy and delete').click();
    await says(/1 failed. dir\/busy was not moved. new\/busy exists/);
    expect(await contents()).toEqual({
      'dir/busy': 'changed',
      'new/': '',
      'new/a+b': 'dir/a+b',
      'new/busy': 'dir/busy',
      'new/empty/': '',
      'new/stuck': 'dir/stuck',
      'other/k': 'other/k',
    });
  });

  it('downloads a directory and a selection as ZIP files, also with a key that only reads', async () => {
    await put('top/a', 'top/b', 'top/dir/..\\up', 'top/dir/denied');
    await setPolicy([statement('Deny', '*', 's3:GetObject', '/top/dir/denied')]);
    await ui.signIn(await createKey(temp, '--read-only', '--bucket', `${Bucket}/top/`));
    const save = async (): Promise<unknown[]> => {
      const [download] = await Promise.all([ui.page.waitForEvent('download'), ui.button('Download', ui.dialog).click()]);
      return [download.suggestedFilename(), ...(await readZip(await download.path())).map(([name, , text]) => `${name}=${text}`)];
    };
    await visit('&prefix=top/');
    await ui.button('Download all').click();
    await says('It leaves out 1 file that you may not read, such as top/dir/denied.');
    expect(await save()).toEqual(['top.zip', 'a=top/a', 'b=top/b', 'dir/..%5Cup=top/dir/..\\up']);
    await ui.button('Download dir/').click();
    expect(await save()).toEqual(['dir.zip', 'dir/..%5Cup=top/dir/..\\up']);
    await command('Download', 'a', 'b');
    expect(await ui.button(/Delete|Move/).count()).toBe(0);
    expect(await save()).toEqual(['top.zip', 'a=top/a', 'b=top/b']);
    await ui.signIn(local.key);
  });

  it('sorts by name, size and date, with directories first', async () => {
    await put('zoo/k');
    for (const [name, text, seconds] of [
      ['img10', 'xx', 3000],
      ['img2', 'xxx', 1000],
      ['Img3', 'x', 2000],
    ] as const) {
      await write(name, text);
      await dfs.utimes(`/${name}`, BigInt(seconds) * 10n ** 9n);
    }
    await visit();
    await ui.shows('zoo', 'img2', 'Img3', 'img10');
    for (const [column, ...expected] of [
      ['size', 'img2', 'img10', 'Img3'],
      ['size', 'Img3', 'img10', 'img2'],
      ['modified', 'img10', 'Img3', 'img2'],
      ['name', 'img2', 'Img3', 'img10'],
    ]) {
      await ui.button(`Sort by ${column}`).click();
      await ui.shows('zoo', ...expected);
    }
  });

  it('searches all subdirectories for a part of a name, and acts on the results', async () => {
    await put('a/b/Final Report.txt', 'a/Reports/k', 'a/Reports/report', 'a/other', 'report outside');
    await visit('&prefix=a/');
    await ui.shows('b', 'Reports', 'other');
    await ui.search('REPORT');
    await ui.shows('Reports', 'b/Final Report.txt', 'Reports/report');
    await command('Delete', 'all');
    await ui.confirm('Delete');
    expect(await keys()).toEqual(['a/other', 'report outside']);
  });

  it('previews a PDF file, and runs no HTML that claims to be one', async () => {
    await write('paper.pdf', PDF);
    await s3.putObject({ Bucket, Key: 'page.pdf', Body: `<script>parent.document.title = 'ran'</script>`, ContentType: 'text/html' });
    await visit();
    const viewerSays = (selector: string): Promise<unknown> =>
      until(async () => {
        const counts = await Promise.all(
          ui.page.frames().map((frame) =>
            frame
              .locator(selector)
              .count()
              .catch(() => 0),
          ),
        );
        return counts.some((count) => count > 0);
      }, 100);
    await ui.button('paper.pdf').click();
    await viewerSays('#pagelength:text-is("2")');
    await ui.screenshot('pdf');
    await ui.button('Close').click();
    await ui.button('page.pdf').click();
    await viewerSays('viewer-error-dialog');
    expect(await ui.page.title()).not.toBe('ran');
  });

  it('restores a deleted directory, and returns one to an earlier state', async () => {
    await keepVersions();
    await put('dir/a', 'dir/empty/', 'dir/sub/b', 'dir/twice', 'dirt');
    await setTimeout(1100);
    const time = await ui.page.evaluate<string>(`new Date(Date.now() - new Date().getTimezoneOffset() * 60000).toISOString().slice(0, 19)`);
    await setTimeout(1100);
    await Promise.all([write('dir/a', 'newer'), write('dir/later', 'later')]);
    await remove('dir/a', 'dir/empty/', 'dir/later', 'dir/sub/b', 'dir/twice', 'dirt');
    await remove('dir/twice');
    await visit('&view=deleted');
    await command('Restore', 'dir/');
    await finish('Restore', '5 items restored.');
    const restored = { 'dir/a': 'newer', 'dir/empty/': '', 'dir/later': 'later', 'dir/sub/b': 'dir/sub/b', 'dir/twice': 'dir/twice' };
    expect(await contents()).toEqual(restored);
    await command('Restore', 'dir/');
    await ui.dialog.getByLabel('Return files').check();
    await ui.dialog.getByLabel('As they were at').fill(time.replace(/:00$/, ''));
    await ui.screenshot('restore');
    await finish('Restore', '1 item restored.');
    expect(await contents()).toEqual({ ...restored, 'dir/a': 'dir/a' });
  });

  it('restores a directory from a snapshot, replaces only on request, and goes on after a refusal', async () => {
    await put('dir/blocked', 'dir/changed', 'dir/empty/', 'dir/same', 'dir/sub/gone');
    const epoch = await dfs.container.createSnapshot({});
    await remove('dir/blocked', 'dir/empty/', 'dir/sub/gone');
    await Promise.all([write('dir/changed', 'newer'), put('dir/blocked/k')]);
    await visit(`&view=0x${epoch.toString(16)}`);
    await command('Restore', 'dir/');
    expect(await refusal('Restore')).toMatch(/^2 items restored, 1 failed. dir\/blocked was not restored/);
    expect(await contents()).toMatchObject({ 'dir/changed': 'newer', 'dir/empty/': '', 'dir/sub/gone': 'dir/sub/gone' });
    await remove('dir/blocked/k');
    await ui.dialog.getByLabel('Also replace').check();
    await finish('Restore', '2 items restored.');
    expect(String(await read('dir/changed'))).toBe('dir/changed');
  });

  it('purges deleted files, also with more versions than a response has, and revives none that it cannot purge', async () => {
    await keepVersions();
    await put('dir/kept', 'dir/kept', 'dir/mounted', 'dir/mounted', 'dir/odd\u0001', 'dir/protected', 'gone', 'gone2');
    for (let i = 0; i < 1010; i++) await put('dir/many');
    await remove('dir/many', 'dir/protected', 'gone', 'gone2');
    await Promise.all([outcome('DELETE dir/odd%01'), dfs.remove('/dir/mounted')]);
    await setPolicy([statement('Deny', '*', 's3:DeleteObjectVersion', '/dir/protected')]);
    await visit('&view=deleted');
    await command('Purge', 'dir/', 'gone');
    expect(await refusal('Purge')).toMatch(/ purged, 1 failed. dir\/protected was not purged/);
    expect(await history()).toEqual(['dir/kept', 'dir/kept', 'dir/protected', 'gone2', 'marker dir/protected', 'marker gone2']);
    await web.send(`DELETE /${Bucket}?policy`);
    await ui.dialog.getByLabel('Also purge').check();
    await finish('Purge', '3 versions purged.');
    expect(await history()).toEqual(['dir/kept', 'gone2', 'marker gone2']);
    await ui.shows('dir', 'gone2');
  }, 600_000);

  it('shows the size of a bucket, and deletes it with all in it unless it has to stay', async () => {
    await put('before');
    await keepVersions();
    await put('before', 'dir/', 'dir/k', 'dir/k', 'dir/sub/', 'gone', 'swap');
    await remove('gone', 'swap');
    await put('swap/k');
    await s3.createMultipartUpload({ Bucket, Key: 'unfinished' });
    const epoch = await dfs.container.createSnapshot({});
    await ui.go('');
    await ui.button(`Size of ${Bucket}/`).click();
    await says('Current files');
    expect(await ui.dialog.getByRole('definition').allInnerTexts()).toEqual(['17 B in 3 files', '19 B in 4 versions']);
    await ui.screenshot('size');
    await ui.button('Close').click();
    const before = await history();
    await ui.button(`Delete bucket ${Bucket}`).click();
    await ui.dialog.getByLabel('Name of the bucket').fill('another');
    expect(await refusal('Delete')).toBe(`Enter ${Bucket} to delete this bucket.`);
    await ui.dialog.getByLabel('Name of the bucket').fill(Bucket);
    await ui.button('Delete', ui.dialog).click();
    await says('has snapshots');
    expect([await history(), await uploadCount()]).toEqual([before, 1]);
    await dfs.container.destroySnapshot(epoch);
    await ui.confirm('Delete');
    await ui.page.getByRole('link', { name: Bucket, exact: true }).waitFor({ state: 'detached' });
    expect(await outcome('HEAD ')).toBe('404');
  });

  it('retries an upload without its stored parts, and repeats a lost completion', async () => {
    await writeFile(join(temp.work, 'video'), THREE_PARTS);
    const sent: string[] = [];
    await ui.page.route(/uploadId/, (route) => {
      const part = /partNumber=(\d)/.exec(route.request().url())?.[1] ?? route.request().method();
      const isFirst = !sent.includes(part);
      sent.push(part);
      return isFirst && part === '2' ? route.fulfill({ status: 507 }) : isFirst && part === 'POST' ? route.abort() : route.continue();
    });
    await visit();
    await ui.drop(join(temp.work, 'video'));
    await ui.button('Retry video').waitFor();
    await ui.screenshot('retry');
    await ui.button('Retry video').click();
    await ui.page.getByText('Uploaded').waitFor();
    await ui.uploadEnds('Uploaded');
    expect(sent.sort()).toEqual(['1', '2', '2', '3', 'POST', 'POST']);
    expect((await read('video')).equals(THREE_PARTS)).toBe(true);
  });

  it('removes the parts of a failed upload when that is dismissed', async () => {
    await ui.page.route(/partNumber=2/, (route) => route.fulfill({ status: 507 }));
    await visit();
    await ui.drop(join(temp.work, 'video'));
    await ui.button('Retry video').waitFor();
    expect(await uploadCount()).toBe(1);
    await ui.uploadEnds('1 failed');
    await until(async () => (await uploadCount()) === 0, 100);
  });

  it('skips existing files, also one that appears during the upload', async () => {
    await put('old');
    await ui.page.route(/\/raced$/, async (route) => {
      if (route.request().method() === 'PUT') await put('raced');
      await route.continue();
    });
    await visit();
    await ui.shows('old');
    await choose(['old', 'sent'], ['new', 'sent'], ['raced', 'sent']);
    await ui.confirm('Skip existing');
    expect(await ui.uploadEnds('Uploaded')).toContain('1 of 3 files · 2 skipped');
    expect(await contents()).toEqual({ new: 'sent', old: 'old', raced: 'raced' });
  });

  it('lists unfinished uploads with their sizes, and aborts one or all', async () => {
    const { UploadId } = await s3.createMultipartUpload({ Bucket, Key: 'dir/a' });
    await s3.uploadPart({ Bucket, Key: 'dir/a', UploadId, PartNumber: 1, Body: 'x'.repeat(2000) });
    for (const Key of ['outside', ...Array<string>(60).fill('dir/b')]) await s3.createMultipartUpload({ Bucket, Key });
    await visit('&prefix=dir/');
    await ui.button('Unfinished uploads').click();
    await says('2 kB stored');
    await ui.screenshot('unfinished');
    await ui.button('Abort the upload of dir/a').click();
    await ui.confirm('Abort');
    expect(await uploadCount()).toBe(61);
    await ui.button('Abort all').click();
    await ui.confirm('Abort');
    await says('No upload is unfinished.');
    expect(await uploadCount()).toBe(1);
  });

  it('shows the progress of a change, and stops it when it is canceled', async () => {
    await keepVersions();
    await put(...Array.from({ length: 20 }, (_, i) => `dir/${10 + i}`));
    let held = 0;
    await ui.page.route(/\/new\/(1[6-9]|2\d)$/, () => void held++);
    await visit();
    await command('Rename', 'dir/');
    await ui.dialog.getByLabel('New name').fill('new');
    await ui.button('Copy and delete').click();
    await says('6 items moved');
    await until(() => held === 4, 100);
    await ui.button('Cancel').click();
    await ui.shows('dir', 'new');
    expect([held, (await keys()).map((key) => key!.slice(0, 3)).join('')]).toEqual([4, 'dir'.repeat(14) + 'new'.repeat(6)]);
  });
});
