import { createHmac } from 'node:crypto';
import { setTimeout } from 'node:timers/promises';

import { AccessKeys } from '@daos/s3/keys';
import type { Credentials } from '@daos/s3/testing';

import { createKey } from '../../src/s3.js';
import { Bucket, DATA, MIB, alice, bob, dfs, gateway, local, outcome, pool, read, s3, temp, useGateways } from './fixture.js';
import { DENIED, admit, anonymous, modeOf, setPolicy, statement } from './grants.js';

const textsOf = (body: Buffer, name: string): string[] =>
  [...String(body).matchAll(new RegExp(`<${name}>([^<]*)`, 'g'))].map((match) => match[1]!);

describe('the extensions of the gateway', () => {
  useGateways();

  describe('for snapshots', () => {
    const snapshot = async (name?: string): Promise<string> =>
      `daos-snapshot=0x${(await dfs.container.createSnapshot({ name })).toString(16)}`;
    /** Listing `dir/`, reading `dir/k` and restoring it. */
    const tryAll = async (at: string, key: Credentials): Promise<string[]> => [
      await outcome(`GET ?${at}&delimiter=%2F&prefix=dir%2F`, { key }),
      await outcome(`GET dir/k?${at}`, { key }),
      await outcome(`PUT dir/k?${at}`, { key, body: '' }),
    ];

    it('list, read and restore files as they were, also from a large directory that has changed', async () => {
      await dfs.mkdir('/many');
      await Promise.all(Array.from({ length: 600 }, (_, i) => dfs.writeFile(`/many/${1000 + i}`, 'old')));
      await s3.putObject({ Bucket, Key: 'gone/large', Body: DATA.subarray(0, 3 * MIB), ContentType: 'a/b', Metadata: { by: 'me' } });
      const at = await snapshot('first');
      await Promise.all([
        dfs.writeFile('/many/1000', 'longer'),
        dfs.writeFile('/many/1000a', ''),
        s3.deleteObject({ Bucket, Key: 'gone/large' }),
      ]);
      const list = async (query: string): Promise<string[][]> => {
        const { body } = await gateway.send(`GET /${Bucket}?delimiter=%2F&max-keys=2&${query}`);
        return ['Key', 'Size', 'Prefix'].map((name) => textsOf(body, name));
      };
      const [present, past] = [
        [['many/1000', 'many/1000a'], ['6', '0'], ['many/']],
        [['many/1000', 'many/1001'], ['3', '3'], ['many/']],
      ];
      for (const [query, expected] of [
        ['', present],
        [at, past],
        ['', present],
        [at, past],
      ] as const)
        expect(await list(`prefix=many%2F&${query}`)).toEqual(expected);
      expect(await list(at)).toEqual([[], [], ['', 'gone/', 'many/']]);
      const { body } = await gateway.send(`GET /${Bucket}?daos-snapshots`);
      expect([`daos-snapshot=${textsOf(body, 'Epoch').join()}`, textsOf(body, 'Name')]).toEqual([at, ['first']]);
      // Servers refuse to read at an epoch of this age, unless it has a snapshot.
      await setTimeout(25_000);
      expect(String((await gateway.send(`GET /${Bucket}/many/1000?${at}`)).body)).toBe('old');
      expect(await outcome(`PUT gone/large?${at}`, { body: '' })).toBe('200');
      expect((await read('gone/large')).equals(DATA.subarray(0, 3 * MIB))).toBe(true);
      expect(await s3.headObject({ Bucket, Key: 'gone/large' })).toMatchObject({ ContentType: 'a/b', Metadata: { by: 'me' } });
      expect(await outcome(`GET many/1000a?${at}`)).toBe('404 NoSuchKey');
      await dfs.container.destroySnapshot(BigInt(at.split('=')[1]!));
      expect([await outcome(`GET many/1000?${at}`), await outcome('GET k?daos-snapshot=first')]).toEqual([
        '404 NoSuchSnapshot',
        '400 InvalidArgument',
      ]);
    });

    it('need the modes of the snapshot and those of the present', async () => {
      await admit('A::s3-bob@:rwt', bob);
      await dfs.mkdir('/dir');
      await dfs.writeFile('/dir/k', 'secret');
      await Promise.all([dfs.chmod('/dir', 0o700), dfs.chmod('/dir/k', 0o666)]);
      const closed = await snapshot();
      await dfs.chmod('/dir', 0o777);
      const open = await snapshot();
      expect([await tryAll(closed, bob), await tryAll(open, bob)]).toEqual([
        [DENIED, DENIED, DENIED],
        ['200', '200', '200'],
      ]);
      await dfs.chmod('/dir/k', 0o622);
      expect(await tryAll(open, bob)).toEqual(['200', DENIED, DENIED]);
      await outcome('DELETE dir/k');
      await dfs.chmod('/dir', 0o700);
      expect(await tryAll(open, bob)).toEqual([DENIED, DENIED, DENIED]);
    });

    it('give a restored file no readers that its lost directory had kept out', async () => {
      await outcome('PUT dir/k', { body: 'secret' });
      await dfs.chmod('/dir', 0o700);
      const at = await snapshot();
      await outcome('DELETE dir/k');
      await dfs.chmod('/dir', 0o755);
      expect([await outcome(`PUT dir/k?${at}`, { body: '' }), await modeOf('/dir/k')]).toEqual(['200', 0o600]);
    });

    it('are granted by no policy or ACL, and refused by denials and the limits of a key', async () => {
      await outcome('PUT dir/k', { body: 'old', headers: { 'x-amz-acl': 'public-read' } });
      const at = await snapshot();
      expect(await setPolicy([statement('Allow', 's3-bob', 's3:*', '*'), statement('Allow', '*', ['s3:Get*', 's3:List*'], '*')])).toBe(
        '204',
      );
      expect([await outcome('GET dir/k', { key: bob }), await anonymous('dir/k')]).toEqual(['200', 200]);
      expect([...(await tryAll(at, bob)), await outcome('GET ?daos-snapshots', { key: bob })]).toEqual([DENIED, DENIED, DENIED, DENIED]);
      expect([await anonymous(`dir/k?${at}`), await anonymous('?daos-snapshots')]).toEqual([403, 403]);
      const [reader, outsider] = await Promise.all([
        createKey(temp, '--read-only', '--bucket', `${Bucket}/dir/`),
        createKey(temp, '--bucket', `${Bucket}/other/`),
      ]);
      expect([await tryAll(at, reader), await tryAll(at, outsider)]).toEqual([
        ['200', '200', DENIED],
        [DENIED, DENIED, DENIED],
      ]);
      for (const actions of [
        ['s3:GetObject', 's3:ListBucket'],
        ['s3:GetObjectVersion', 's3:ListBucketVersions'],
      ]) {
        expect(await setPolicy([statement('Deny', '*', actions, '*')])).toBe('204');
        expect(await tryAll(at, local.key)).toEqual([DENIED, DENIED, DENIED]);
      }
    });

    it('cannot be added to a URL with a signature of version 2, which does not cover them', async () => {
      await outcome('PUT k', { body: 'old' });
      const expires = Math.floor(Date.now() / 1000) + 600;
      const signature = createHmac('sha1', local.key.secret).update(`GET\n\n\n${expires}\n/${Bucket}/k`).digest('base64');
      const link = `k?AWSAccessKeyId=${local.key.id}&Expires=${expires}&Signature=${encodeURIComponent(signature)}`;
      expect([await anonymous(link), await anonymous(`${link}&${await snapshot()}`)]).toEqual([200, 403]);
    });
  });

  describe('for keys', () => {
    const request = (key: Credentials, limits: string) => ({ key, body: `<CreateKey>${limits}</CreateKey>` });
    const derive = async (key: Credentials, limits: string): Promise<Credentials> => {
      const { body } = await gateway.send('POST /?daos-keys', request(key, limits));
      return { id: textsOf(body, 'AccessKeyId')[0]!, secret: textsOf(body, 'SecretAccessKey')[0]! };
    };
    const listed = async (key: Credentials): Promise<string[]> =>
      textsOf((await gateway.send('GET /?daos-keys', { key })).body, 'AccessKeyId');
    const revoke = (key: Credentials, { id }: Credentials): Promise<string> => gateway.outcome(`DELETE /?daos-keys&id=${id}`, { key });
    const READ_ONLY = '<ReadOnly>true</ReadOnly>';

    it('create no key that has more rights or a later expiry than its parent, or no limit', async () => {
      const parent = await createKey(temp, '--bucket', `${Bucket}/dir/`, '--read-only', '--expires', '1h');
      const late = new Date(Date.now() + 7_200_000).toISOString();
      for (const limits of [
        `<Scope>${Bucket}</Scope>`,
        `<Scope>${Bucket}/di</Scope>`,
        '<ReadOnly>false</ReadOnly>',
        `<Expiration>${late}</Expiration>`,
      ]) {
        expect(await gateway.outcome('POST /?daos-keys', request(parent, limits))).toBe(DENIED);
      }
      for (const limits of ['', '<Scope>a/*</Scope>', '<Expiration>2001-01-01T00:00:00Z</Expiration>']) {
        expect(await gateway.outcome('POST /?daos-keys', request(alice, limits))).toBe('400 InvalidArgument');
      }
      const key = await derive(parent, `<Scope>${Bucket}/dir/a</Scope>`);
      expect([
        await outcome('GET dir/a', { key }),
        await outcome('GET dir/b', { key }),
        await outcome('PUT dir/a', { key, body: '' }),
      ]).toEqual(['404 NoSuchKey', DENIED, DENIED]);
      const [own, inherited] = textsOf((await gateway.send('GET /?daos-keys', { key: parent })).body, 'Expiration');
      expect(inherited).toBe(own);
      expect(await gateway.outcome('POST /?daos-keys', request(key, READ_ONLY))).toBe(DENIED);
    });

    it('show and revoke only the keys that the caller has created, which end with it', async () => {
      const parent = await createKey(temp);
      const [first, second] = [await derive(parent, READ_ONLY), await derive(parent, READ_ONLY)];
      expect([await listed(parent), await listed(first), await listed(local.key)]).toEqual([
        [parent.id, first.id, second.id],
        [first.id],
        [local.key.id],
      ]);
      expect([await revoke(first, second), await revoke(first, parent), await revoke(bob, first), await revoke(local.key, parent)]).toEqual(
        [DENIED, DENIED, DENIED, DENIED],
      );
      expect([await revoke(parent, first), await outcome('GET k', { key: first }), await outcome('GET k', { key: second })]).toEqual([
        '204',
        '403 InvalidAccessKeyId',
        '404 NoSuchKey',
      ]);
      expect((await temp.daos(['s3', 'list-keys', 'tank'])).stdout).toMatch(
        new RegExp(`${second.id} .* read-only, created by ${parent.id}`),
      );
      await temp.daos(['s3', 'revoke-key', 'tank', parent.id]);
      expect(await outcome('GET k', { key: second })).toBe('403 InvalidAccessKeyId');
    });

    it('keep the limit of 100 keys under concurrent requests', async () => {
      const parent = await createKey(temp);
      await using keys = await AccessKeys.open(pool, { create: false });
      const record = (await keys.find(parent.id))!;
      for (let i = 0; i < 97; i++) await keys.derive(record, { isReadOnly: true });
      const outcomes = await Promise.all(Array.from({ length: 6 }, () => gateway.outcome('POST /?daos-keys', request(parent, READ_ONLY))));
      expect(outcomes.sort()).toEqual([...Array<string>(3).fill('200'), ...Array<string>(3).fill('400 InvalidRequest')]);
      expect(await listed(parent)).toHaveLength(101);
    });
  });
});
