import { decodeByteText, encodeByteText, printableByteText, seededRandom } from '../src/index.js';

describe('byte text', () => {
  it('leaves valid UTF-8 as it is', () => {
    // The low surrogate of U+10080 lies in the range of the escapes.
    for (const text of ['', 'plain', '文件', '\ufffd', '\u{10080}', '\ufeffx']) {
      expect(decodeByteText(Buffer.from(text))).toBe(text);
      expect(encodeByteText(text)).toEqual(Buffer.from(text));
    }
  });

  it('restores any bytes', () => {
    const random = seededRandom(1);
    const samples = ['eda080', 'edb280', 'c080', 'f0908280e9', 'e696'].map((hex) => Buffer.from(hex, 'hex'));
    for (const bytes of [...samples, ...Array.from({ length: 2000 }, () => random.bytes(random.below(12)))]) {
      expect(encodeByteText(decodeByteText(bytes)).toString('hex')).toBe(bytes.toString('hex'));
    }
  });

  it('shows only the invalid bytes as escapes', () => {
    expect(printableByteText(decodeByteText(Buffer.from('c3a9e92fff', 'hex')))).toBe('é\\xe9/\\xff');
  });
});
