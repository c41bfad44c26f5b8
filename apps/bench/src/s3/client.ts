import { Agent, request } from 'node:http';

import { signRequest, type Credentials } from '@daos/s3/testing';

import type { Endpoint } from './load.js';

export interface Reply {
  readonly bytes: number;
  /** Empty for the data of an object, which is only counted. */
  readonly text: string;
}

/** For setup and listings: unsigned payloads, no checksums, no retries. `runLoad` sends the timed PUTs and GETs. */
export class S3Client implements Endpoint {
  private readonly agent = new Agent({ keepAlive: true });

  constructor(
    readonly port: number,
    readonly credentials: Credentials,
  ) {}

  /** Throws unless the status is 2xx. */
  send(method: string, path: string, body?: Buffer): Promise<Reply> {
    const { agent, port } = this;
    const { headers } = signRequest({ method, path, headers: { host: `127.0.0.1:${port}` } }, this.credentials);
    return new Promise((resolve, reject) => {
      const outgoing = request({ agent, host: '127.0.0.1', port, method, path, headers }, (response) => {
        const isOk = (response.statusCode ?? 500) < 300;
        const isText = !isOk || path.includes('?');
        let [bytes, text] = [0, ''];
        response.on('error', reject).on('data', (chunk: Buffer) => {
          bytes += chunk.length;
          if (isText) text += chunk.toString('latin1');
        });
        response.on('end', () =>
          isOk ? resolve({ bytes, text }) : reject(new Error(`${method} ${path}: ${response.statusCode} ${text}`)),
        );
      });
      outgoing.on('error', reject).end(body);
    });
  }

  /** Lists all pages, and returns the number of keys. */
  async count(bucket: string, prefix: string): Promise<number> {
    let [keys, resume] = [0, ''];
    do {
      const { text } = await this.send('GET', `/${bucket}?list-type=2&prefix=${encodeURIComponent(prefix)}${resume}`);
      keys += text.split('<Key>').length - 1;
      const token = /<NextContinuationToken>([^<]+)/.exec(text)?.[1];
      resume = token === undefined ? '' : `&continuation-token=${encodeURIComponent(token)}`;
    } while (resume !== '');
    return keys;
  }

  close(): void {
    this.agent.destroy();
  }
}
