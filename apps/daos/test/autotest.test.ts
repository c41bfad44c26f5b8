import type { KvObject } from '@daos/client';

import { insertValues, verifyValues } from '../src/pool/autotest/workloads.js';

it('autotest fails for a value that is missing or belongs to another key', async () => {
  const values = new Map<string, Buffer | undefined>();
  const kv = {
    put: async (key: string, value: Buffer) => void values.set(key, value),
    get: async (key: string) => values.get(key),
  } as unknown as KvObject;
  const { signal } = new AbortController();
  expect(await insertValues(kv, 128, { count: 40, durationMs: Infinity, signal })).toBe(40);
  expect(await verifyValues(kv, 128, 40, signal)).toBe(40);
  values.set('39', values.get('3'));
  await expect(verifyValues(kv, 128, 40, signal)).rejects.toMatchObject({
    der: 'MISMATCH',
    detail: expect.stringContaining('key 39 differs'),
  });
  values.delete('39');
  await expect(verifyValues(kv, 128, 40, signal)).rejects.toMatchObject({ detail: expect.stringContaining('key 39 is missing') });
});
