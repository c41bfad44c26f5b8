import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { until } from '@daos/gurt/testing';
import { status } from '@grpc/grpc-js';

import { Mounter } from '../src/node/mounter.js';

let dir: string;
beforeEach(() => (dir = mkdtempSync(join(tmpdir(), 'mounter-'))));
afterEach(() => rmSync(dir, { recursive: true }));

/** A mounter whose dfuse is a shell script that runs in the test's directory. */
function mounterOf(script: string) {
  const program = join(dir, 'dfuse');
  writeFileSync(program, `#!/bin/sh\ncd ${dir}\n${script}\n`, { mode: 0o755 });
  const mounter = new Mounter(program, [], 2000);
  const directory = join(dir, 'volume');
  const { mount, unmount } = mounter.methods;
  return { mounter, mount: async () => mount({ directory, arguments: [] }), unmount: async () => unmount({ directory }) };
}

it('a dfuse that does not mount in time is killed, and the next call starts another', async () => {
  const { mounter, mount } = mounterOf('if [ -e first ]; then echo mounted; else echo $$ > first; fi; exec sleep 60');
  await expect(mount()).rejects.toMatchObject({
    code: status.DEADLINE_EXCEEDED,
    message: expect.stringContaining('did not mount') as string,
  });
  await until(() => !existsSync(`/proc/${readFileSync(join(dir, 'first'), 'utf8').trim()}`));
  await expect(mount()).resolves.toEqual({});
  await mounter.close();
});

it('a dfuse that is still storing data gets one signal, however often the calls are repeated', async () => {
  const { mounter, mount, unmount } = mounterOf(`trap 'echo TERM >> signals' TERM; echo mounted; until [ -e stored ]; do sleep 0.05; done`);
  await mount();
  const late = { code: status.DEADLINE_EXCEEDED, message: expect.stringContaining('did not end') as string };
  await expect(unmount()).rejects.toMatchObject(late);
  await expect(mount()).rejects.toMatchObject(late);
  const closed = mounter.close();
  writeFileSync(join(dir, 'stored'), '');
  await closed;
  await expect(unmount()).resolves.toEqual({});
  expect(readFileSync(join(dir, 'signals'), 'utf8')).toBe('TERM\n');
});
