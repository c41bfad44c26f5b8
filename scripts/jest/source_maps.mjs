// @ts-check
// A transformer that changes nothing: jest maps coverage to the sources only through the source maps that transformers return.
import { readFileSync } from 'node:fs';

export default {
  /** @type {(code: string, path: string) => { code: string, map: object }} */
  process: (code, path) => ({ code, map: JSON.parse(readFileSync(`${path}.map`, 'utf8')) }),
};
