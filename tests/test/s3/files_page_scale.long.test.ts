import { open } from 'node:fs/promises';
import { join } from 'node:path';

import { daosInit } from '@daos/client';
import { dfsMount } from '@daos/dfs';
import { forEachLimit } from '@daos/gurt';

import { TempSystem } from '../../src/index.js';
import { TestGateway, createKey } from '../../src/s3.js';
import { CHROMIUM, FilesPage, remote } from './files_page.js';

const ENTRIES = 100_000;
/** More than one PUT or copy can carry. */
const FILE_BYTES = 5 * 1024 ** 3 + 1000;
const TIMEOUT_MS = 30 * 60_000;

(CHROMIUM === undefined ? describe.skip : describe)('the web page of a gateway in Chromium, at scale', () => {
  let temp: TempSystem, gateway: TestGateway, ui: FilesPage;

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
    'pages through a directory of 100,000 entries, and filters it, with one request each',
    async () => {
      const names = Array.from({ length: ENTRIES }, (_, i) => `f${String(i).padStart(6, '0')}`);
      await using daos = await daosInit({ agentDir: temp.system.agentDir });
      await using dfs = await dfsMount(await (await daos.poolConnect('tank')).contOpen('home', { mode: 'rw' }));
      await dfs.mkdir('/many');
      await forEachLimit(names, 256, (name) => dfs.writeFile(`/many/${name}`, ''));
      let listings = 0;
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
      expect(listings).toBe(4);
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
