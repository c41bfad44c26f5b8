import { constants, existsSync, mkdtempSync, readFileSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

import { startEndingProcess } from '@daos/gurt/testing';

import { DurableFile, alignedBuffer } from '../src/index.js';

const before = process.env['DAOS_BIO_ACCESS'];
let dir: string;

beforeAll(() => {
  dir = mkdtempSync(join(tmpdir(), 'durable-file-'));
});
afterEach(() => {
  if (before === undefined) delete process.env['DAOS_BIO_ACCESS'];
  else process.env['DAOS_BIO_ACCESS'] = before;
});
afterAll(() => rmSync(dir, { recursive: true }));

it('a durable file reads any range of what was written before it was opened', async () => {
  const content = Buffer.alloc(5001, 'not a whole sector');
  writeFileSync(join(dir, 'restored'), content);
  const file = await DurableFile.open(join(dir, 'restored'));
  for (const at of [0, 1, 512, 4999, 5001, 6000]) {
    for (const into of [0, 1, 512, 8192].map((bytes) => Buffer.alloc(bytes))) {
      expect(into.toString('latin1', 0, await file.read(into, at))).toBe(content.toString('latin1', at, at + into.length));
    }
  }
  await file.close();
});

// A power loss cannot be staged for this: a loop device keeps a direct write that was never flushed.
it('a durable file has the kernel flush each write', async () => {
  const path = join(dir, 'flushed');
  const file = await DurableFile.open(path, constants.O_CREAT);
  const { dev, ino } = statSync(path);
  const flags = readdirSync('/proc/self/fd').flatMap((fd) => {
    const opened = statSync(`/proc/self/fd/${fd}`, { throwIfNoEntry: false });
    if (opened?.dev !== dev || opened.ino !== ino) return [];
    return parseInt(/^flags:\s*(\d+)/m.exec(readFileSync(`/proc/self/fdinfo/${fd}`, 'utf8'))![1]!, 8);
  });
  await file.close();
  expect(flags.map((bits) => bits & constants.O_DSYNC)).toEqual([constants.O_DSYNC]);
});

describe.each([
  ['through io_uring', 'uring', tmpdir()],
  ['through threads', 'native', tmpdir()],
  ['in memory', '', existsSync('/dev/shm') ? '/dev/shm' : tmpdir()],
])('a durable file, %s', (_, access, parent) => {
  let dir: string;

  beforeAll(() => {
    dir = mkdtempSync(join(parent, 'durable-file-'));
  });
  beforeEach(() => {
    process.env['DAOS_BIO_ACCESS'] = access;
  });
  afterAll(() => rmSync(dir, { recursive: true }));

  it('writes all bytes at their place, from any memory', async () => {
    const path = join(dir, 'written');
    const file = await DurableFile.open(path, constants.O_CREAT);
    const bytes = Buffer.from(Array.from({ length: 300 * 512 }, (_, i) => i % 251));
    const aligned = alignedBuffer(100 * 512, 512);
    aligned.set(bytes.subarray(0, aligned.length));
    const odd = Buffer.alloc(bytes.length + 3);
    odd.set(bytes, 3);
    const rest = odd.subarray(3);
    await Promise.all([
      file.write(aligned, 512),
      file.write(rest.subarray(100 * 512, 101 * 512), 101 * 512),
      file.write(rest.subarray(101 * 512), 102 * 512),
    ]);
    await file.close();
    expect(readFileSync(path).equals(Buffer.concat([Buffer.alloc(512), bytes]))).toBe(true);
  });

  it("rejects with the system's error", async () => {
    await expect(DurableFile.open(join(dir, 'none', 'there'))).rejects.toMatchObject({ code: 'ENOENT' });
    const file = await DurableFile.open('/dev/full');
    await expect(file.write(Buffer.alloc(512), 0)).rejects.toMatchObject({ code: 'ENOSPC' });
    await file.close();
  });

  it('refuses parts of sectors', async () => {
    const file = await DurableFile.open(join(dir, 'parts'), constants.O_CREAT);
    await expect(file.write(Buffer.alloc(10), 0)).rejects.toThrow(RangeError);
    await expect(file.write(Buffer.alloc(512), 100)).rejects.toThrow(/512 bytes at 100/);
    await file.close();
  });
});

it('is opened when the last write of a process that was killed has ended', async () => {
  const path = join(dir, 'taken over');
  writeFileSync(path, '');
  const { letGo } = await startEndingProcess(path);
  const opening = DurableFile.open(path);
  expect(await Promise.race([opening, sleep(200)])).toBeUndefined();
  await letGo();
  await (await opening).close();
});
