import { scrubRecordDecode, scrubRecordEncode, type ScrubRecord } from '../../src/ds/scrub/leader/record.js';
import { scrubStateDecode, scrubStateEncode, type ScrubState } from '../../src/ds/scrub/target/cursor.js';

const CONTAINER = '0c7a3b52-6f0e-4c1d-9a55-3d2f6b8e1a47';
const DEVICE = '6b4e3b5f-fd4a-42b6-9bf7-3c95ad636a95';

/** Frozen: format 1 of both, as 0.8.0 writes it. */
const STORED_RECORD =
  `{"format":1,"order":{"id":{"u64":"2524263678207852568"},"reason":"errors","scopes":[{"rank":2,"device":"${DEVICE}"}]},` +
  '"last":{"state":"done","reason":"request","ranks":[],"startedMs":1767225679888,"seconds":4,"objects":10,"totalObjects":10,' +
  '"bytes":4096,"repaired":1,"unverified":0},' +
  `"groups":[{"container":"${CONTAINER}","unit":{"oid":{"hi":{"u64":"939000530758438172"},"lo":{"u64":"17998043188119470080"}},` +
  '"shard":2,"layoutVersion":2},"state":3,"snapshot":{"u64":"0"},"corruptCount":2,"witness":{"hex":"0100ff"}}],' +
  `"omitted":{"state":1,"at":{"u64":"7"}},"devices":[{"rank":2,"device":"${DEVICE}","checksum":3,"io":1,"repaired":2}]}`;
const STORED_CURSOR = `{"container":"${CONTAINER}","anchor":"0a0b","positions":{"5.7.0":"done","5.8.0":"01"},"objects":64,"bytes":9,"repaired":1,"unverified":2}`;
const STORED_STATE = `{"format":1,"scheduled":{"startedWallMs":1767225679888,"cursor":${STORED_CURSOR}},"ordered":{"id":"77","cursor":${STORED_CURSOR},"isDone":false},"lastBytes":512,"corrupt":["q83vEjRWeJA"]}`;

const counts = { objects: 10, totalObjects: 10, bytes: 4096, repaired: 1, unverified: 0 };
const unit = { oid: { hi: 939000530758438172n, lo: 17998043188119470080n }, shard: 2, layoutVersion: 2 };
const RECORD: ScrubRecord = {
  order: { id: 2524263678207852568n, reason: 'errors', scopes: [{ rank: 2, device: DEVICE }] },
  last: { state: 'done', reason: 'request', ranks: [], startedMs: 1767225679888, seconds: 4, ...counts },
  groups: [{ container: CONTAINER, unit, state: 3, snapshot: 0n, corruptCount: 2, witness: Buffer.of(1, 0, 255) }],
  omitted: { state: 1, at: 7n },
  devices: [{ rank: 2, device: DEVICE, checksum: 3, io: 1, repaired: 2 }],
};
const positions = { '5.7.0': 'done', '5.8.0': '01' };
const cursor = { container: CONTAINER, anchor: '0a0b', positions, objects: 64, bytes: 9, repaired: 1, unverified: 2 };
const STATE: ScrubState = {
  scheduled: { startedWallMs: 1767225679888, cursor },
  ordered: { id: '77', cursor, isDone: false },
  lastBytes: 512,
  corrupt: ['q83vEjRWeJA'],
};

it("a pool's record of damage has the stored format", () => {
  expect(scrubRecordDecode(Buffer.from(STORED_RECORD))).toEqual(RECORD);
  expect(String(scrubRecordEncode(RECORD))).toBe(STORED_RECORD);
  expect(() => scrubRecordDecode(Buffer.from('{"format":2}'))).toThrow('DER_DF_INCOMPT');
});

it("a shard's scrub state has the stored format", () => {
  expect(scrubStateDecode(Buffer.from(STORED_STATE))).toEqual(STATE);
  expect(String(scrubStateEncode(STATE))).toBe(STORED_STATE);
  expect(() => scrubStateDecode(Buffer.from('{"format":2}'))).toThrow('DER_DF_INCOMPT');
});
