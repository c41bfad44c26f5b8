import { DaosError } from '@daos/common';
import { AssertionError, assert } from '@daos/gurt';

import { assertTransition } from '../../src/umem/commit/commit_state.js';
import { openLmdb } from '../../src/umem/lmdb_store.js';
import { Batch } from '../../src/umem/log/batch.js';
import { LogBuffer } from '../../src/umem/log/log_buffer.js';
import { TestUmem } from './umem_fixture.js';

describe('the commit pipeline', () => {
  let test: TestUmem;
  afterEach(() => test.destroy());

  it('stops at an assertion that fails while a batch closes, and reports no I/O error', async () => {
    test = await TestUmem.create();
    test.put('kept', 'yes');
    await test.umem.durable();
    test.umem.onBatchEnd(() => assert(false, 'planted'));
    test.put('lost', 'yes');
    await expect(test.umem.durable()).rejects.toThrow(AssertionError);
    expect(() => test.put('more', 'yes')).toThrow(AssertionError);
    expect(test.types()).not.toContain('failed');
    await test.umem.close();
    await test.open();
    expect([test.get('kept'), test.get('lost')]).toEqual(['yes', undefined]);
  });

  it('does not retry a checkpoint in which an assertion fails', async () => {
    let tries = 0;
    const batch = (): never => {
      tries++;
      throw new AssertionError('planted');
    };
    test = await TestUmem.create({ openStore: (path, usableBytes) => Object.assign(openLmdb(path, usableBytes), { batch }) });
    test.put('kept', 'yes');
    await test.umem.absorb();
    expect(() => test.put('more', 'yes')).toThrow(AssertionError);
    expect(tries).toBe(1);
  });

  it('does not count the end callbacks of a batch as its waiters', async () => {
    const waiters: number[] = [];
    test = await TestUmem.create({ onLogWrite: (write) => waiters.push(write.waiters) });
    const order: string[] = [];
    test.umem.onBatchEnd(() => void test.umem.durable().then(() => order.push('bookkeeping')));
    test.put('key', 'value');
    await test.umem.durable().then(() => order.push('caller'));
    expect([waiters, order]).toEqual([[1], ['bookkeeping', 'caller']]);
  });

  it('asserts that a log file is reused only after its checkpoint', async () => {
    test = await TestUmem.create();
    const log = test.umem['pipeline']['log'];
    log.switchLog();
    expect(() => log.switchLog()).toThrow('a log file is reused only after its checkpoint');
  });
});

describe('the state of the commit pipeline', () => {
  const batch = new Batch(new LogBuffer());
  const error = new DaosError('NVME_IO');

  it('does not leave a failure', () => {
    expect(() => assertTransition({ phase: 'stopped', error }, { phase: 'idle' })).toThrow('from stopped to idle');
    expect(() => assertTransition({ phase: 'closing', batch, error }, { phase: 'idle' })).toThrow('only a full disk');
  });

  it('does not drop an open batch', () => {
    expect(() => assertTransition({ phase: 'stalled', batch, error }, { phase: 'idle' })).toThrow('only after it was closed');
  });
});
