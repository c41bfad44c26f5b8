import { open } from 'node:fs/promises';
import { join } from 'node:path';

import { daosInit } from '@daos/client';
import { dfsMount } from '@daos/dfs';
import { forEachLimit } from '@daos/gurt';

import { TempSystem } from '../../src/index.js';
import { TestGateway, createKey } from '../../src/s3.js';
import { CHROMIUM, FilesPage, remote } from './files_page.js';
import { readZip } from './zip_reader.js';

const ENTRIES = 100_000;
const names = Array.from({ length: ENTRIES }, (_, i) => `f${String(i).padStart(6, '0')}`);
/** More than one PUT or copy can carry. */
const FILE_BYTES = 5 * 1024 ** 3 + 1000;
/** A file that finishes no test for 16 minutes counts as hung. */
const TIMEOUT_MS = 15 * 60_000;

(CHROMIUM === undefined ? describe.skip : describe)('the web page of a gateway in Chromium, at scale', () => {
  let temp: TempSystem, gateway: TestGateway, ui: FilesPage;
  let listings = 0;

  beforeAll(async () => {
    temp = await TempSystem.start({ capacity: 14_000_000_000n });
    const key = await createKey(temp);
    gateway = await TestGateway.start(temp, key, ['--web', '127.0.0.1:0']);
    ui = await FilesPage.open(remote(gateway.webUrl));
    await ui.signIn(key);
  });
  afterAll(async () => {
    await Promise.all([ui.browser.close(), gateway.stop()]);
    await temp.remove();
  });

  it(
    'pages through a directory of 100,000 entries, and filters it, without reading all',
    async () => {
      await using daos = await daosInit({ agentDir: temp.system.agentDir });
      await using dfs = await dfsMount(await (await daos.poolConnect('tank')).contOpen('home', { mode: 'rw' }));
      await dfs.mkdir('/many');
      await forEachLimit(names, 256, (name) => dfs.writeFile(`/many/${name}`, name === 'f077777' ? 'largest' : ''));
      ui.page.on('request', (request) => (listings += Number(request.url().includes('list-type'))));
      await ui.go('bucket=home&prefix=many/');
      await ui.shows(...names.slice(0, 200));
      await ui.button('Next').click();
      await ui.shows(...names.slice(200, 400));
      await ui.screenshot('many');
      await ui.button('Previous').click();
      await ui.shows(...names.slice(0, 200));
      await ui.page.getByLabel('Filter by prefix').fill('f09999');
      await ui.shows(...names.slice(-10));
      expect(listings).toBe(2);
    },
    TIMEOUT_MS,
  );

  it(
    'sorts and searches them with progress, and can cancel either',
    async () => {
      const hold = (): Promise<unknown> => ui.page.route(/continuation-token/, () => undefined);
      await ui.go('bucket=home&prefix=many/');
      await ui.shows(...names.slice(0, 200));
      for (let page = 0; page < 5; page++) await ui.button('Next').click();
      await ui.shows(...names.slice(1000, 1200));
      await ui.button('Previous').click();
      await ui.shows(...names.slice(800, 1000));
      await hold();
      await ui.button('Sort by size').click();
      await ui.page.getByText('1,000 items read').waitFor();
      await ui.button('Cancel').click();
      await ui.page.getByText('sorted in parts').waitFor();
      await ui.search('0077');
      await ui.page.getByText('1,000 files searched, 11 found').waitFor();
      await ui.screenshot('searching');
      await ui.button('Cancel').click();
      await ui.shows('f000077', ...names.slice(770, 780));
      await ui.page.getByText('stopped early').waitFor();
      await ui.page.unrouteAll();
      listings = 0;
      await ui.search('9999');
      await ui.shows(...names.filter((name) => name.includes('9999')));
      expect(listings).toBe(100);
      await ui.page.getByLabel('Search names').fill('');
      await ui.shows(...names.slice(0, 200));
      await ui.button('Sort by size').click();
      await ui.shows('f077777', ...names.slice(-199).reverse());
      await ui.page.getByText('100,000 items').waitFor();
      listings = 0;
      await ui.button('Sort by name').click();
      await ui.shows(...names.slice(0, 200));
      expect([listings, await ui.page.getByRole('row').count()]).toEqual([0, 201]);
    },
    TIMEOUT_MS,
  );

  it(
    'sums them, and downloads them as a ZIP64 file',
    async () => {
      await ui.go('bucket=home');
      await ui.shows('many');
      await ui.button('Size').click();
      await ui.dialog.getByText('7 B in 100,000 files').waitFor();
      await ui.button('Close').click();
      await ui.button('Download many/').click();
      await ui.dialog.getByText('100,000 files, 7 B').waitFor();
      const [download] = await Promise.all([ui.page.waitForEvent('download'), ui.button('Download', ui.dialog).click()]);
      const entries = await readZip(await download.path());
      expect([entries.map(([name]) => name).join() === names.map((name) => `many/${name}`).join(), entries[77_777]]).toEqual([
        true,
        ['many/f077777', 7, 'largest'],
      ]);
    },
    TIMEOUT_MS,
  );

  it(
    'deletes them',
    async () => {
      await ui.page.getByLabel('Select many/').check();
      await ui.button('Delete').click();
      await ui.confirm('Delete');
      await ui.page.getByText('Nothing is here yet').waitFor();
      expect(String((await gateway.send('GET /home?list-type=2')).body)).toContain('<KeyCount>0</KeyCount>');
    },
    TIMEOUT_MS,
  );

  it(
    'uploads a file of more than 5 GiB, and restores it as a version',
    async () => {
      const path = join(temp.work, 'huge');
      await using file = await open(path, 'w');
      await file.write('the end', FILE_BYTES - 7);
      const end = async (): Promise<unknown[]> => {
        const { body, headers } = await gateway.send('GET /large/huge', { headers: { range: 'bytes=-7' } });
        return [String(body), headers['content-range']?.split('/')[1]];
      };
      await ui.go('');
      await ui.button('New bucket').click();
      await ui.dialog.getByLabel('Name').fill('large');
      await ui.dialog.getByLabel('Keep the versions').check();
      await ui.confirm('Create');
      await ui.drop(path);
      await ui.uploadEnds('Uploaded');
      expect(await end()).toEqual(['the end', String(FILE_BYTES)]);
      expect(await gateway.outcome('PUT /large/huge', { body: 'small' })).toBe('200');
      await ui.button('huge').click();
      await ui.button(/^Restore the version/).click();
      await ui.confirm('Restore');
      expect(await end()).toEqual(['the end', String(FILE_BYTES)]);
    },
    TIMEOUT_MS,
  );
});
