import { TestUmem } from '../umem_fixture.js';

// The fixture's disk completes a write within the event-loop iteration, as tmpfs does.
it('lets the event loop run while callers update in a closed loop', async () => {
  const test = await TestUmem.create();
  let iterations = 0;
  let immediate = setImmediate(function count() {
    iterations++;
    immediate = setImmediate(count);
  });
  try {
    for (let round = 0; round < 40; round++) {
      await Promise.all(Array.from({ length: 8 }, (_, i) => (test.put(`key ${i}`, `value ${round}`), test.umem.durable())));
    }
    // at most two batches per iteration
    expect(iterations).toBeGreaterThanOrEqual(19);
  } finally {
    clearImmediate(immediate);
    await test.destroy();
  }
});
