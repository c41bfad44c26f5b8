// Frozen samples of records that pools hold. They must stay readable: add new ones, and never edit these.
import { decodeAccessKey } from '../src/access/keys.js';
import { decodeRecord, encodeRecord } from '../src/object_record.js';
import { digestsOf, uploadNoteOf } from '../src/operations/multipart.js';

it('reads version 1 of an access key, and refuses a later one', () => {
  const sample =
    '{"version":1,"secret":"5ec2e7","identity":{"user":"alice","uid":1001,"gid":100,"gids":[100,27],"groups":["users","sudo"]},"createdMs":7}';
  expect(decodeAccessKey('DAOS01', sample)).toEqual({
    id: 'DAOS01',
    secret: '5ec2e7',
    identity: { user: 'alice', uid: 1001, gid: 100, gids: [100, 27], groups: ['users', 'sudo'] },
    createdMs: 7,
  });
  expect(() => decodeAccessKey('DAOS01', sample.replace(':1,', ':2,'))).toThrow(/has version 2/);
});

it('reads and writes version 1 of an object record, and ignores a later one', () => {
  const sample =
    '{"version":1,"etag":"0123456789abcdef0123456789abcdef-3","checksum":{"algorithm":"CRC32","value":"y/Q5Jg==-3"},' +
    '"headers":[["content-type","text/plain"],["x-amz-meta-a","b"]],"tags":[["k","v"]],"uploadId":"01","parts":[[2,5242880],[1,9]],' +
    '"partChecksums":["AAAAAQ==","AAAAAg==","AAAAAw=="]}';
  const record = decodeRecord(Buffer.from(sample))!;
  expect(record).toMatchObject({ checksum: { algorithm: 'CRC32' }, tags: [['k', 'v']], uploadId: '01' });
  expect(encodeRecord(record).toString()).toBe(sample);
  expect(decodeRecord(Buffer.from(sample.replace(':1,', ':2,')))).toBeUndefined();
});

it('reads the notes in version 1 of the records of uploads and parts', () => {
  const { headers, tags, algorithm, checksumType } = uploadNoteOf({
    note: '{"headers":[["expires","0"]],"tags":[],"algorithm":"SHA1","checksumType":"COMPOSITE"}',
  } as never);
  expect([headers, tags, algorithm, checksumType]).toEqual([[['expires', '0']], [], 'SHA1', 'COMPOSITE']);
  const { etag, checksum } = digestsOf({ note: '{"etag":"0f","checksum":{"algorithm":"SHA1","value":"AA=="}}' } as never);
  expect([etag, checksum?.algorithm, checksum?.value]).toEqual(['0f', 'SHA1', 'AA==']);
});
