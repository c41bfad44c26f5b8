import { S3Error } from '../errors.js';

export interface ByteRange {
  readonly offset: number;
  readonly length: number;
}

/** The Range of a GET. Undefined when it is malformed or names several ranges: S3 then returns the whole object. */
export function parseRange(header: string, size: number): ByteRange | undefined {
  const [, first = '', last = ''] = /^bytes=(\d*)-(\d*)$/.exec(header) ?? [];
  if ((first === '' && last === '') || (first !== '' && last !== '' && Number(last) < Number(first))) return undefined;
  const offset = first === '' ? Math.max(0, size - Number(last)) : Number(first);
  const end = first === '' || last === '' ? size : Math.min(size, Number(last) + 1);
  if (offset < end) return { offset, length: end - offset };
  throw new S3Error('InvalidRange', `The range is outside the object, which has ${size} bytes.`, { 'content-range': `bytes */${size}` });
}

/** The range of a part copy, which must be complete and within the source. */
export function parseCopyRange(header: string, size: number): ByteRange {
  const [first = NaN, last = NaN] = /^bytes=(\d+)-(\d+)$/.exec(header)?.slice(1).map(Number) ?? [];
  if (!(first <= last)) throw new S3Error('InvalidArgument', 'x-amz-copy-source-range must have the form bytes=FIRST-LAST.');
  if (last >= size) throw new S3Error('InvalidRange', `The range is outside the source, which has ${size} bytes.`);
  return { offset: first, length: last - first + 1 };
}
