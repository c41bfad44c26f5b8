import { isUtf8 } from 'node:buffer';

import sax from 'sax';

import { S3Error } from '../errors.js';

/** A CompleteMultipartUpload of 10,000 parts with checksums takes about 2 MiB and 40,000 elements. */
export const XML_BYTES_MAX = 4 * 1024 * 1024;
const XML_ELEMENTS_MAX = 100_000;
const XML_DEPTH_MAX = 8;

export const XML_DECLARATION = '<?xml version="1.0" encoding="UTF-8"?>\n';
const NAMESPACE = 'http://s3.amazonaws.com/doc/2006-03-01/';
const XSI_NAMESPACE = 'http://www.w3.org/2001/XMLSchema-instance';

export class XmlElement {
  readonly children: XmlElement[] = [];
  text = '';

  constructor(readonly name: string) {}

  all(name: string): XmlElement[] {
    return this.children.filter((child) => child.name === name);
  }

  optional(name: string): string | undefined {
    const [first, second] = this.all(name);
    if (second || first?.children.length) throw malformedXml(`${name} must occur once, and contain only text`);
    return first?.text;
  }

  /** An element that may occur once. */
  child(name: string): XmlElement | undefined {
    const [first, second] = this.all(name);
    if (second) throw malformedXml(`${name} must occur once`);
    return first;
  }

  /** The name of the first child that is none of these. */
  otherThan(names: readonly string[]): string | undefined {
    return this.children.find(({ name }) => !names.includes(name))?.name;
  }

  required(name: string): string {
    const text = this.optional(name);
    if (text === undefined) throw malformedXml(`${this.name} has no ${name}`);
    return text;
  }
}

export class MalformedXml extends S3Error {
  constructor(readonly reason: string) {
    super('MalformedXML', `The XML is not valid: ${reason}.`);
  }
}

export function malformedXml(reason: string): S3Error {
  return new MalformedXml(reason);
}

/** Accepts no document type, and therefore no entities but the predefined ones. */
export function parseXml(bytes: Buffer, rootName: string): XmlElement {
  if (!isUtf8(bytes)) throw malformedXml('it is not UTF-8');
  const document = new XmlElement('');
  const open = [document];
  let elements = 0;
  const options = { strictEntities: true, position: false };
  const parser = sax.parser(true, options);
  parser.onerror = (error) => {
    throw malformedXml(error.message.split('\n', 1).join('').replace(/\.$/, ''));
  };
  parser.ondoctype = () => {
    throw malformedXml('it has a document type');
  };
  parser.onopentag = ({ name }) => {
    if (open.length > XML_DEPTH_MAX) throw malformedXml(`it is more than ${XML_DEPTH_MAX} levels deep`);
    if (++elements > XML_ELEMENTS_MAX) throw malformedXml(`it has more than ${XML_ELEMENTS_MAX} elements`);
    const element = new XmlElement(name.slice(name.indexOf(':') + 1));
    open.at(-1)?.children.push(element);
    open.push(element);
  };
  parser.onclosetag = () => void open.pop();
  parser.ontext = parser.oncdata = (text) => void ((open.at(-1) ?? document).text += text);
  parser.write(bytes.toString()).close();
  const [root, second] = document.children;
  if (root?.name !== rootName || second) throw malformedXml(`expected one ${rootName} element`);
  return root;
}

type XmlValue = string | number | boolean | XmlFields | Typed | Named | undefined;

/** An element with a name of its own, for a list that mixes kinds. */
export class Named {
  constructor(
    readonly name: string,
    readonly fields: XmlFields,
  ) {}
}

/** The content of an element with the attribute `xsi:type`. */
export class Typed {
  constructor(
    readonly type: string,
    readonly fields: XmlFields,
  ) {}
}

/** Child elements by name. An array repeats its element, and undefined omits it. */
export interface XmlFields {
  readonly [name: string]: XmlValue | readonly XmlValue[];
}

/** A document without its declaration. All strings are written as text. */
export function formatXml(name: string, content: XmlFields | string): string {
  return `<${name}${name === 'Error' ? '' : ` xmlns="${NAMESPACE}"`}>${contentOf(content)}</${name}>`;
}

function contentOf(value: Exclude<XmlValue, Typed | Named | undefined>): string {
  if (typeof value !== 'object') return typeof value === 'string' ? escapeText(value) : String(value);
  let text = '';
  for (const name in value) {
    const field = value[name];
    if (!Array.isArray(field)) text += elementOf(name, field as XmlValue);
    else for (const item of field as readonly XmlValue[]) text += elementOf(name, item);
  }
  return text;
}

function elementOf(name: string, value: XmlValue): string {
  if (value instanceof Named) return elementOf(value.name, value.fields);
  if (value instanceof Typed) return `<${name} xmlns:xsi="${XSI_NAMESPACE}" xsi:type="${value.type}">${contentOf(value.fields)}</${name}>`;
  return value === undefined ? '' : `<${name}>${contentOf(value)}</${name}>`;
}

const ENTITIES: Readonly<Record<string, string>> = { '&': '&amp;', '<': '&lt;', '>': '&gt;' };
/** Printable ASCII without the characters above. */
const PLAIN_TEXT = /^[ -%'-;=?-~]*$/;

/** Control characters become character references, as in S3. XML 1.0 forbids most of them, which is what `encoding-type=url` is for. */
function escapeText(text: string): string {
  if (PLAIN_TEXT.test(text)) return text;
  return text.replace(/[&<>\p{Cc}\ufffe\uffff]/gu, (character) => ENTITIES[character] ?? `&#x${character.charCodeAt(0).toString(16)};`);
}
