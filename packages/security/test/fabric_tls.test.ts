import { chmod, mkdtemp, rm } from 'node:fs/promises';
import { createConnection } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { cartClient, cartListen, defineRpc, f, type CartContext, type TlsFiles } from '@daos/cart';
import { Hlc } from '@daos/common';

import { certificatePaths, generateCertificates, type Component } from '../src/certificates.js';

const SUM = defineRpc({
  name: 'SUM',
  module: 0xf2,
  version: 1,
  index: 20,
  request: { n: f.u32 },
  reply: { n: f.u32, length: f.u32, srcRank: f.nullable(f.u32) },
});

describe('connections of CaRT with certificates', () => {
  let dir: string;
  let strangers: string;
  let server: CartContext;
  const contexts: CartContext[] = [];

  const filesOf = (component: Component, folder = dir): TlsFiles => {
    const { ca_cert, cert, key } = certificatePaths(folder, component);
    return { caCert: ca_cert, cert, key };
  };
  const clientWith = (tls: TlsFiles | undefined): CartContext => {
    const client = cartClient(tls && { tls });
    client.setGroup([{ rank: 0, uri: server.uri }]);
    contexts.push(client);
    return client;
  };
  const sum = (client: CartContext, bytes = 0): Promise<unknown> =>
    client.call({ rank: 0, tag: 0 }, SUM, { n: 7 }, { data: [Buffer.alloc(bytes, 1)], timeoutMs: 20_000 });

  beforeAll(async () => {
    dir = await mkdtemp(join(tmpdir(), 'daos-certs-'));
    strangers = await mkdtemp(join(tmpdir(), 'daos-certs-'));
    await Promise.all([dir, strangers].map((folder) => generateCertificates(folder, { keyBits: 2048 })));
    server = await cartListen({ host: '127.0.0.1', port: 0, tag: 0, rank: 0, hlc: new Hlc(), tls: filesOf('server') });
    server.handle(SUM, async (request) => {
      const data = await request.data();
      return { output: { n: request.input.n, length: data.length, srcRank: request.srcRank }, data: [Buffer.from(data)] };
    });
  });

  afterAll(async () => {
    await Promise.all([...contexts, server].map((context) => context.close()));
    await Promise.all([dir, strangers].map((folder) => rm(folder, { recursive: true, force: true })));
  });

  it('serves an agent, with short data, inline data and bulk in both directions', async () => {
    const client = clientWith(filesOf('agent'));
    for (const bytes of [0, 5000, 100_000, 3_000_000]) {
      expect(await sum(client, bytes)).toMatchObject({ output: { n: 7, length: bytes }, data: { length: bytes } });
    }
  });

  it('lets an engine speak for its rank, and nobody else', async () => {
    const peer = await cartListen({ host: '127.0.0.1', port: 0, tag: 0, rank: 1, hlc: new Hlc(), tls: filesOf('server') });
    const impostor = await cartListen({ host: '127.0.0.1', port: 0, tag: 0, rank: 1, hlc: new Hlc(), tls: filesOf('admin') });
    contexts.push(peer, impostor);
    for (const context of [peer, impostor]) context.setGroup([{ rank: 0, uri: server.uri }]);
    expect(await sum(peer)).toMatchObject({ output: { srcRank: 1 } });
    await expect(sum(impostor)).rejects.toThrow(/DER_NO_PERM.*"admin" claims to be rank 1/);
  });

  it('refuses a client without a certificate, and says what may be wrong', async () => {
    await expect(sum(clientWith(undefined))).rejects.toThrow(/DER_UNREACH.*certificates are enabled on both sides or on neither/);
  });

  it('refuses the certificate of another authority', async () => {
    const { cert, key } = filesOf('agent', strangers);
    await expect(sum(clientWith({ ...filesOf('agent'), cert, key }))).rejects.toThrow(/DER_UNREACH/);
  });

  it("talks to no engine whose certificate is of another authority, or not an engine's", async () => {
    const { caCert } = filesOf('agent', strangers);
    await expect(sum(clientWith({ ...filesOf('agent'), caCert }))).rejects.toThrow(/DER_UNREACH.*certificate/);
    const other = await cartListen({ host: '127.0.0.1', port: 0, tag: 0, hlc: new Hlc(), tls: filesOf('admin') });
    contexts.push(other);
    const client = clientWith(filesOf('agent'));
    client.setGroup([{ rank: 0, uri: other.uri }]);
    await expect(sum(client)).rejects.toThrow(/DER_UNREACH.*certificate/);
  });

  it('offers no socket beside it that needs no certificate', async () => {
    const path = `\0daos/cart/127.0.0.1:${server.port}`;
    const outcome = await new Promise((resolve) => {
      const socket = createConnection({ path }, () => resolve('connected'));
      socket.on('error', (error: NodeJS.ErrnoException) => resolve(error.code));
    });
    expect(outcome).toBe('ECONNREFUSED');
  });

  it('takes no key that others may read, and no half of a configuration', async () => {
    const files = filesOf('admin', strangers);
    await chmod(files.key, 0o444);
    expect(() => cartClient({ tls: files })).toThrow(/DER_NO_PERM.*chmod 0400/);
    expect(() => cartClient({ tls: { ...files, cert: '/nowhere.crt' } })).toThrow(/DER_/);
    process.env['D_TLS_CERT'] = files.cert;
    try {
      expect(() => cartClient()).toThrow(/DER_INVAL.*D_TLS_CA_CERT, D_TLS_CERT, D_TLS_KEY/);
    } finally {
      delete process.env['D_TLS_CERT'];
    }
  });
});
