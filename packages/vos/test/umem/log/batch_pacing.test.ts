import { DKEY, Rig } from '../../aggregate/rig.js';
import { bytes } from '../../fixture.js';

// The shard is on tmpfs if the host has one (see `testRoot`), where a log write completes synchronously.
it('lets the event loop run while callers update in a closed loop', async () => {
  const rig = await Rig.create();
  let iterations = 0;
  let immediate = setImmediate(function count() {
    iterations++;
    immediate = setImmediate(count);
  });
  try {
    for (let epoch = 1n; epoch <= 40n; epoch++)
      await Promise.all(Array.from({ length: 8 }, (_, i) => rig.object.updateSingle(epoch, DKEY, bytes(`a${i}`), 'value')));
    expect(iterations).toBeGreaterThanOrEqual(20);
  } finally {
    clearImmediate(immediate);
    await rig.destroy();
  }
});
