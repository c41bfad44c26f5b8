import { SystemDb } from '../../src/system/system_db.js';

/** The record of a resized pool, as version 0.3.0 stores it. Never regenerate it. */
const FROZEN =
  '{"uuid":"6b1f0c52-7d3e-4a89-9c41-2e5a8f07d3b6","label":"tank","state":"Ready","replicas":[0],"replicasVersion":1,"ranks":[0,1],' +
  '"tierBytes":[100,900],"lastUpdate":"2027-01-01T09:00:00.000Z","requestedBytes":2000}';

it('the size that a resize asked for survives the log, other changes and a snapshot', async () => {
  const db: SystemDb = new SystemDb((entry) => Promise.resolve(db.apply(entry)));
  db.apply(Buffer.from(`{"time":"2027-01-01T09:00:00.000Z","change":{"op":4,"pool":${FROZEN}}}`));
  await db.updatePool(db.findPool('tank').uuid, () => ({ replicas: [1] }));
  db.restore(db.snapshot());
  expect(db.findPool('tank').requestedBytes).toBe(2000);
});
