import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';

import { chromium } from 'playwright-core';

import { TempSystem } from '../../src/index.js';
import { itWith } from '../../src/mounts.js';
import { TestGateway, createKey } from '../../src/s3.js';
import { signedFields } from './forms.js';

itWith('chromium')('a page in Chromium uploads a file to a gateway of another origin, by a script and by submitting a form', async () => {
  const temp = await TempSystem.shared();
  const key = await createKey(temp);
  const gateway = await TestGateway.start(temp, key);
  const executablePath = process.env['PATH']!.split(':')
    .map((directory) => join(directory, 'chromium'))
    .find(existsSync)!;
  const browser = await chromium.launch({ executablePath, args: ['--disable-gpu', '--disable-quic'] });
  const site = createServer((_, response) => response.setHeader('content-type', 'text/html').end('<!doctype html><title>Site</title>'));
  try {
    await once(site.listen(0, '127.0.0.1'), 'listening');
    const [origin, action] = [`http://127.0.0.1:${(site.address() as AddressInfo).port}`, `${gateway.url}/home`];
    const rule = `<AllowedOrigin>${origin}</AllowedOrigin><AllowedMethod>POST</AllowedMethod><ExposeHeader>etag</ExposeHeader>`;
    expect(await gateway.outcome('PUT /home?cors', { body: `<CORSConfiguration><CORSRule>${rule}</CORSRule></CORSConfiguration>` })).toBe(
      '200',
    );
    const conditions = [{ bucket: 'home' }, ['starts-with', '$key', 'up/'], ['starts-with', '$success_action_redirect', '']];
    const fields = { ...signedFields(key, {}, conditions, 600_000), key: 'up/${filename}' };
    const inputs = Object.entries(fields).map(([name, value]) => `<input type="hidden" name="${name}" value="${value}">`);
    const page = await browser.newPage();
    page.setDefaultTimeout(0);
    await page.goto(origin);
    await page.setContent(`<form method="post" enctype="multipart/form-data" action="${action}">${inputs.join('')}
      <input name="success_action_redirect"><input type="file" name="file"><input type="submit" name="submit" value="Upload"></form>`);
    const buffer = Buffer.alloc(700_000, '\r\n--');
    await page.setInputFiles('[name=file]', { name: 'größe 1.bin', mimeType: 'text/plain', buffer });
    const fetched = `fetch('${action}', { method: 'POST', body: new FormData(document.forms[0]) }).then((r) => [r.status, r.headers.get('etag')])`;
    expect(await page.evaluate(fetched)).toEqual([204, expect.stringMatching(/^"\w{32}"$/)]);
    expect((await gateway.send(`GET /home/up/${encodeURIComponent('größe 1.bin')}`)).body.equals(buffer)).toBe(true);

    await page.setInputFiles('[name=file]', { name: 'second', mimeType: 'text/plain', buffer: Buffer.from('text') });
    await page.fill('[name=success_action_redirect]', `${origin}/done`);
    await Promise.all([page.waitForURL(/\/done\?bucket=home&key=up%2Fsecond&etag=/), page.click('[type=submit]')]);
    expect(String((await gateway.send('GET /home/up/second')).body)).toBe('text');
  } finally {
    await Promise.all([browser.close(), gateway.stop()]);
    site.close();
    await temp.remove();
  }
});
