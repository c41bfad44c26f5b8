import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

import { spoilDurableWrites } from '@daos/gurt/testing';
import { GrowthReserve } from '@daos/native';
import { jest } from '@jest/globals';

import { Table, TableEnv } from '../../src/raft/tables.js';

const KEY = Buffer.from('key');

it('a file of tables goes on after a write of its header that failed, and has changed nothing then', async () => {
  const dir = await mkdtemp(join(tmpdir(), 'tables-'));
  const path = join(dir, 'file');
  const env = TableEnv.open(path);
  try {
    const table = new Table(env, 'one');
    const write = (text: string) => {
      env.runDurably('it', () => {
        table.putSync(KEY, Buffer.from(text));
      });
    };
    write('old');
    expect(spoilDurableWrites(path)).toBe(1);
    expect(() => {
      write('lost');
    }).toThrow('DER_IO');
    expect(String(table.get(KEY))).toBe('old');
    write('new');
    expect([...table.getRange()].map(({ value }) => String(value))).toEqual(['new']);
  } finally {
    await env.close();
    await rm(dir, { recursive: true });
  }
});

it('a file of tables allocates nothing for its reserve once it is closed', async () => {
  const dir = await mkdtemp(join(tmpdir(), 'tables-'));
  let ended = 0;
  const renew = jest.spyOn(GrowthReserve.prototype, 'renew').mockImplementation(() => sleep(100).then(() => void ended++));
  try {
    const env = TableEnv.open(join(dir, 'file'));
    env.renewReserve();
    await env.close();
    expect(ended).toBe(2);
  } finally {
    renew.mockRestore();
    await rm(dir, { recursive: true });
  }
});
