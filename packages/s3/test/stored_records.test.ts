// Frozen samples of records that pools hold. They must stay readable: add new ones, and never edit these.
import { exposureOfAll } from '@daos/dfs/keyspace';

import { Grants } from '../src/access/grants.js';
import { AccessKeys, decodeAccessKey } from '../src/access/keys.js';
import { decodeEnvelope, decodeSettings } from '../src/buckets/settings.js';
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
  expect(() => decodeAccessKey('DAOS01', sample.replace(':1,', ':3,'))).toThrow(/has version 3/);
});

it('reads version 2 of an access key, which has limits', () => {
  const sample =
    '{"version":2,"secret":"5ec2e7","identity":{"user":"alice","uid":1001,"gid":100,"gids":[100],"groups":["users"]},"createdMs":7,' +
    '"limits":{"scopes":["a","b/c"],"isReadOnly":true,"expiresMs":9}}';
  expect(decodeAccessKey('DAOS01', sample).limits).toEqual({ scopes: ['a', 'b/c'], isReadOnly: true, expiresMs: 9 });
});

const GRANT =
  '{"by":{"user":"alice","uid":1001,"gid":100,"gids":[100],"groups":["users"]},' +
  '"seal":"dc01b02a2b4985aa4db90e69de3e93df827c2f09eba7d249e4eeac828a9674c4"}';

it('reads version 1 of a sealed setting, and denies everything under a later policy', async () => {
  const sample = `{"version":1,"bucket":"b","document":"public-read","grant":${GRANT}}`;
  const grants = new Grants({ sealingSecret: async () => Buffer.from('secret') } as never, { current: async (by: unknown) => by } as never);
  const stored = new Map([
    ['s3.acl', Buffer.from(sample)],
    ['s3.policy', Buffer.from(sample.replace(':1,', ':2,'))],
  ]);
  const { acl, policy } = await decodeSettings('UUID', stored, grants);
  expect([acl?.value, acl?.grantor?.user, (await decodeSettings('other', stored, grants)).acl?.grantor]).toEqual([
    'public-read',
    'alice',
    undefined,
  ]);
  expect(policy?.value.denies({ identity: undefined, action: 'GetObject', key: 'k', facts: () => undefined })).toBe(true);
});

it('tells a policy that knows versions from one that does not', async () => {
  const document = JSON.stringify('{"Statement":{"Effect":"Allow","Principal":"*","Action":"s3:*","Resource":"*"}}');
  const grants = { grantorOf: async () => undefined };
  const allows = async (more: string) => {
    const sample = Buffer.from(`{"version":1,"bucket":"b","document":${document},"grant":${GRANT}${more}}`);
    const { policy } = await decodeSettings('UUID', new Map([['s3.policy', sample]]), grants);
    return policy?.value.allows(
      { identity: undefined, action: 'GetObjectVersion', key: 'k', facts: () => undefined, isVersioned: true },
      true,
    );
  };
  expect([await allows(''), await allows(',"knowsVersions":true')]).toEqual([false, true]);
});

it('reads a suspended setting, which is sealed and has no grantor', async () => {
  const sample = Buffer.from(`{"version":1,"bucket":"b","document":"public-read","grant":${GRANT.slice(0, -1)},"isSuspended":true}}`);
  const grants = new Grants({ sealingSecret: async () => Buffer.from('secret') } as never, { current: async (by: unknown) => by } as never);
  const { acl } = await decodeSettings('UUID', new Map([['s3.acl', sample]]), grants);
  expect([acl?.value, acl?.grantor]).toEqual(['public-read', undefined]);
});

it('reads the ACL in version 1 of an object record', () => {
  const sample = `{"version":1,"etag":"0123456789abcdef0123456789abcdef","headers":[],"tags":[],"audience":"public-read","grant":${GRANT}}`;
  expect(decodeRecord(Buffer.from(sample))).toMatchObject({ audience: 'public-read', grant: { by: { user: 'alice' } } });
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

it('reads the rows of a chosen key, an account and a revoked key', async () => {
  const identity = { user: 'alice', uid: 1001, gid: 100, gids: [100], groups: ['users'] };
  const open = (rows: Record<string, string>) =>
    AccessKeys.of({ kv: async () => ({ get: async (name: string) => rows[name], keys: () => Object.keys(rows) }) } as never);
  const keys = await open({
    'key:app':
      '{"version":1,"secret":"5ec2e7","identity":{"user":"alice","uid":1001,"gid":100,"gids":[100],"groups":["users"]},"createdMs":7}',
    'account:1001:alice': '1',
  });
  expect([await keys.list(), await keys.hadAccount(identity)]).toEqual([[{ id: 'app', secret: '5ec2e7', identity, createdMs: 7 }], true]);
  expect(await (await open({ 'revoked:app': '1' })).merge(keys, { dryRun: true })).toEqual([]);
});

it('reads version 1 of a derived key, which exists only with the very key that has created it', async () => {
  const identity = { user: 'alice', uid: 1001, gid: 100, gids: [100], groups: ['users'] };
  const open = (rows: Record<string, string>) =>
    AccessKeys.of({ kv: async () => ({ get: async (name: string) => rows[name], keys: () => Object.keys(rows) }) } as never);
  const id = 'DAOSD0123456789ABCDEF012';
  const derived = {
    [`derived:${id}`]: '{"version":1,"secret":"c41d","createdMs":8,"limits":{"isReadOnly":true},"parent":{"id":"app","createdMs":7}}',
    'derived-from:app:7': `{"version":1,"ids":["${id}"]}`,
  };
  const withParent = (createdMs: number) =>
    open({ ...derived, 'key:app': JSON.stringify({ version: 1, secret: '5ec2e7', identity, createdMs }) });
  const keys = await withParent(7);
  const expected = { id, secret: 'c41d', identity, createdMs: 8, limits: { isReadOnly: true }, parent: { id: 'app', createdMs: 7 } };
  expect([(await keys.list())[1], (await (await open({})).merge(keys, { dryRun: true }))[1]]).toEqual([expected, expected]);
  expect([await (await withParent(9)).find(id), await (await open(derived)).find(id)]).toEqual([undefined, undefined]);
  expect(await (await open({ 'revoked:app': '1' })).merge(keys, { dryRun: true })).toEqual([]);
});

it('reads the container of a grant, and the barriers in the note of a copied part', () => {
  const setting = `{"version":1,"bucket":"b","document":"public-read","grant":${GRANT.slice(0, -1)},"container":"UUID"}}`;
  expect(decodeEnvelope(Buffer.from(setting))?.grant.container).toBe('UUID');
  const note = '{"etag":"0f","granted":0,"denied":7,"barriers":[{"inode":{"mode":33184,"uid":1,"gid":5}}]}';
  expect(exposureOfAll(undefined, [digestsOf({ note } as never)])).toEqual({
    granted: 0,
    denied: 7,
    barriers: [{ inode: { mode: 0o100640, uid: 1, gid: 5 } }],
  });
});
