// How the files of a page are served: those of the console, and those of the S3 gateway's page.
import { extname } from 'node:path';

const CONTENT_TYPES: Readonly<Record<string, string>> = {
  '.html': 'text/html',
  '.js': 'text/javascript',
  '.css': 'text/css',
  '.svg': 'image/svg+xml',
};

export const PAGE_HEADERS = {
  // Trusted Types make the browser refuse any string that a script assigns as markup.
  'content-security-policy':
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; media-src 'self'; connect-src 'self'; " +
    "base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'",
  'cache-control': 'no-store',
  'cross-origin-resource-policy': 'same-origin',
  'referrer-policy': 'no-referrer',
  'x-content-type-options': 'nosniff',
};

export interface PageFile {
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string;
}

/** `assets` is the output of `scripts/build_web.mjs`, and `path` that of a URL. `directives` extend the content security policy. */
export function pageFile(assets: ReadonlyMap<string, string>, path: string, directives: readonly string[] = []): PageFile | undefined {
  const name = path === '/' ? '/index.html' : path;
  const [body, type = 'text/plain'] = [assets.get(name), CONTENT_TYPES[extname(name)]];
  const policy = [PAGE_HEADERS['content-security-policy'], ...directives].join('; ');
  const headers = { ...PAGE_HEADERS, 'content-security-policy': policy, 'content-type': `${type}; charset=utf-8` };
  return body === undefined ? undefined : { body, headers };
}
