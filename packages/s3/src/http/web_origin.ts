// The web page has a port, and so an origin, of its own: at the S3 endpoint, a browser runs any object that is HTML. The page's port serves
// S3 too, so that the page needs no CORS rules, but there no response of S3 can be an active document.
import type { OutgoingHttpHeaders } from 'node:http';

import type { Exchange } from './exchange.js';

/** The page, and its files: no bucket name starts with an underscore. */
const PAGE_PATH = /^\/(_assets\/[\w.-]+)?$/;

/** An object gets an opaque origin and runs no script. Neither its stored headers nor a `response-*` parameter can replace these. */
const INERT_HEADERS = {
  'content-security-policy': "sandbox; default-src 'none'; frame-ancestors 'none'",
  'referrer-policy': 'no-referrer',
  'x-content-type-options': 'nosniff',
};

export interface WebOptions {
  readonly host: string;
  /** 0: any free one. */
  readonly port: number;
  /** The file of the page that has this URL path. */
  fileAt(path: string): Promise<{ readonly headers: OutgoingHttpHeaders; readonly body: string } | undefined>;
}

/** Sends a file of the page, and returns true. Otherwise the request is one of S3, whose response it makes inert. */
export async function servePage(exchange: Exchange, web: WebOptions): Promise<boolean> {
  const { url = '', headers } = exchange.request;
  const isForPage = ['GET', 'HEAD'].includes(exchange.method) && headers.authorization === undefined && PAGE_PATH.test(url);
  const file = isForPage ? await web.fileAt(url) : undefined;
  if (file) {
    exchange.operation = 'GetWebPage';
    exchange.send(200, file.headers, Buffer.from(file.body));
  } else Object.assign(exchange.commonHeaders, INERT_HEADERS);
  return file !== undefined;
}
