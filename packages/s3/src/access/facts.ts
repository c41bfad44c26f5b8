import type { Exchange } from '../http/exchange.js';
import { parseCopySource } from '../http/target.js';
import type { Identity } from './identity.js';
import type { Facts } from './policy_conditions.js';

/** Only the first request of a multipart upload has these headers, but a policy's conditions on them apply to all. */
export type UploadFacts = Partial<Record<'s3:x-amz-acl' | 's3:x-amz-storage-class', string | undefined>>;

export function uploadFactsOf(exchange: Exchange): UploadFacts {
  return {
    's3:x-amz-acl': exchange.header('x-amz-acl')?.toLowerCase(),
    's3:x-amz-storage-class': exchange.header('x-amz-storage-class')?.toUpperCase(),
  };
}

/** The values of the condition keys in a request. */
export function factsOf(exchange: Exchange, identity: Identity | undefined, upload: UploadFacts | undefined): Facts {
  const { socket, headers } = exchange.request;
  return (key) => {
    switch (key) {
      case 'aws:currenttime':
        return new Date().toISOString();
      case 'aws:epochtime':
        return String(Math.floor(Date.now() / 1000));
      case 'aws:referer':
        return headers.referer;
      case 'aws:securetransport':
        return String('encrypted' in socket);
      case 'aws:sourceip':
        return exchange.client;
      case 'aws:useragent':
        return headers['user-agent'];
      case 'aws:username':
        return identity?.user;
      case 's3:delimiter':
      case 's3:max-keys':
      case 's3:prefix':
        return exchange.query.get(key.slice('s3:'.length));
      case 's3:x-amz-acl':
      case 's3:x-amz-storage-class':
        return (upload ?? uploadFactsOf(exchange))[key];
      case 's3:x-amz-copy-source': {
        const header = exchange.header('x-amz-copy-source');
        return header && parseCopySource(header).path;
      }
      default:
        return exchange.header(key.slice('s3:'.length));
    }
  };
}
