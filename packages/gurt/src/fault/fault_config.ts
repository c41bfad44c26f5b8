import type { LineCounter, Node, Pair, YAMLMap } from 'yaml';

import { GurtError, type GurtErrorName } from '../error.js';
import lazyModules from '../lazy_modules.cjs';
import { readLimited } from '../read_limited.js';
import type { FaultAttributeOptions } from './fault_attribute.js';

/** What a file of faults says. */
export interface FaultConfig {
  /** Where the random sequences begin, 32 bits. */
  readonly seed: number;
  /** Whether faults fire in threads that did not ask for them. */
  readonly threadDefault: boolean;
  readonly attributes: readonly FaultAttributeOptions[];
}

/** A larger file is no list of faults. */
const CONFIG_BYTES_MAX = 1024 * 1024;
const UINT32_MAX = 0xffff_ffff;
const INT32_MIN = -0x8000_0000;
const INT32_MAX = 0x7fff_ffff;

type Yaml = typeof import('yaml');

/** Reads a file of faults. Throws `GurtError` INVAL or MISC that names the file, and the line and key where it can. */
export function loadFaultConfig(path: string): FaultConfig {
  return parseFaultConfig(readConfigText(path), path);
}

function readConfigText(path: string): string {
  try {
    const bytes = readLimited(path, CONFIG_BYTES_MAX);
    if (bytes) return bytes.toString();
  } catch (error) {
    throw new GurtError('INVAL', `cannot read fault configuration ${path}: ${(error as Error).message}`, { cause: error });
  }
  throw new GurtError('INVAL', `fault configuration ${path} is larger than ${CONFIG_BYTES_MAX} bytes`);
}

/** As `loadFaultConfig`, from text; `path` only names the file in errors. */
export function parseFaultConfig(text: string, path: string): FaultConfig {
  // Only a program that injects faults pays for loading yaml.
  const yaml = lazyModules.yaml();
  return new FaultConfigReader(yaml, text, path).read();
}

/** Reads one document node by node, so that each complaint can tell its line. */
class FaultConfigReader {
  private readonly lines: LineCounter;

  constructor(
    private readonly yaml: Yaml,
    private readonly text: string,
    private readonly path: string,
  ) {
    this.lines = new yaml.LineCounter();
  }

  read(): FaultConfig {
    const document = this.yaml.parseDocument(this.text, { lineCounter: this.lines, prettyErrors: false, logLevel: 'silent' });
    const [broken] = document.errors;
    if (broken) throw this.failure('INVAL', this.lines.linePos(broken.pos[0]).line, '', broken.message.split('\n', 1)[0] ?? '');
    const root = document.contents;
    let seed = 0;
    let threadDefault = true;
    let attributes: FaultAttributeOptions[] = [];
    if (root !== null) {
      if (!this.yaml.isMap(root)) throw this.failureAt('INVAL', root, '', 'is not a map');
      for (const { key, name, value } of this.entries(root)) {
        if (name === 'seed') seed = this.integer(name, value, 0, UINT32_MAX);
        else if (name === 'thread_default') threadDefault = this.boolean(name, value);
        else if (name === 'fault_config') attributes = this.attributes(value);
        else throw this.failureAt('INVAL', key, name, 'unknown key');
      }
    }
    return { seed, threadDefault, attributes };
  }

  private attributes(list: Node | null): FaultAttributeOptions[] {
    if (!this.yaml.isSeq(list)) throw this.failureAt('INVAL', list, 'fault_config', 'is not a list');
    return list.items.map((item, i) => {
      const where = `fault_config[${i}]`;
      if (!this.yaml.isMap(item)) throw this.failureAt('INVAL', item as Node | null, where, 'is not a map');
      return this.attribute(item, where);
    });
  }

  private attribute(map: YAMLMap, where: string): FaultAttributeOptions {
    const found: { -readonly [K in keyof FaultAttributeOptions]?: FaultAttributeOptions[K] } = {};
    for (const { key, name, value } of this.entries(map)) {
      const path = `${where}.${name}`;
      if (name === 'id') found.id = this.integer(path, value, 0, UINT32_MAX);
      else if (name === 'interval') found.interval = this.integer(path, value, 0, UINT32_MAX);
      else if (name === 'max_faults') found.maxFaults = this.integer(path, value, 0, UINT32_MAX);
      else if (name === 'probability_x') found.probabilityX = this.integer(path, value, 0, UINT32_MAX);
      else if (name === 'probability_y') found.probabilityY = this.integer(path, value, 0, UINT32_MAX);
      else if (name === 'err_code') found.errorCode = this.integer(path, value, INT32_MIN, INT32_MAX);
      else if (name === 'argument') found.argument = String(this.scalar(path, value));
      else throw this.failureAt('INVAL', key, path, 'unknown key');
    }
    const { id } = found;
    if (id === undefined) throw this.failureAt('MISC', map, `${where}.id`, 'is missing');
    return { ...found, id };
  }

  private entries(map: YAMLMap): { key: Node | null; name: string; value: Node | null }[] {
    return (map.items as Pair<Node | null, Node | null>[]).map(({ key, value }) => {
      const name = this.yaml.isScalar(key) ? String(key.value) : '';
      return { key, name, value };
    });
  }

  private integer(key: string, node: Node | null, low: number, high: number): number {
    const value = this.scalar(key, node);
    if (typeof value === 'number' && Number.isInteger(value) && value >= low && value <= high) return value;
    throw this.failureAt('INVAL', node, key, `is not an integer from ${low} to ${high}`);
  }

  private boolean(key: string, node: Node | null): boolean {
    const value = this.scalar(key, node);
    if (typeof value === 'boolean') return value;
    throw this.failureAt('INVAL', node, key, 'is neither true nor false');
  }

  private scalar(key: string, node: Node | null): unknown {
    if (this.yaml.isScalar(node)) return node.value;
    throw this.failureAt('INVAL', node, key, 'is not a single value');
  }

  private failureAt(der: GurtErrorName, node: Node | null, key: string, why: string): GurtError {
    const offset = node?.range?.[0];
    return this.failure(der, offset === undefined ? 0 : this.lines.linePos(offset).line, key, why);
  }

  private failure(der: GurtErrorName, line: number, key: string, why: string): GurtError {
    const place = line > 0 ? `, line ${line}` : '';
    return new GurtError(der, `fault configuration ${this.path}${place}: ${key === '' ? '' : `key "${key}" `}${why}`);
  }
}
