import type { Configuration } from '../plan.js';
import type { Conditions } from './conditions.js';

/** How a container refuses to serve. A mount cannot say more than EIO. */
const UNHEALTHY = /^(?!.*DER_(CSUM|DATA_LOSS)\b)/s;
const ANY = /^/;
/** What servers and the kernel log about a broken device, even if redundancy hides it from clients. */
const DEVICE_LOG = /^(daos_(server|engine|local)\S*|kernel): (?!.*DER_(RF|DATA_LOSS)\b)/;
/** Servers and their administrator deal with all containers, and the weakest decides. */
const OF_ALL = /daos_(server|engine|local)\S*: |\w+: Error: dmg /;
const OF_PLAIN = /tenant \w+ plain\//;
/** Their containers tolerate one failure, whatever `home` does. */
const OF_OTHERS = /tenant|fullPool/;

/** The `rd_fac` of `home` and of the raw objects. */
export function toleranceOf({ redundancy, hasTwoParities }: Configuration): number {
  return redundancy === 'none' ? 0 : hasTwoParities ? 2 : 1;
}

/**
 * The fault domains that have failed since the system was last healthy. As in the simulation, a container may be unhealthy only if they
 * exceed its redundancy, and may have corrupt or lost data only if a device is among them too.
 */
export class Failures {
  hasBrokenDevice = false;
  /** A blank one has taken its place, so data without redundancy may be gone. */
  hasLostDevice = false;
  private readonly domains = new Set<number | string>();

  constructor(
    private readonly conditions: Conditions,
    private readonly configuration: Configuration,
  ) {}

  /** A rank, or the name of a process or disk whose rank is unknown. */
  add(domain: number | string): void {
    const count = this.domains.add(domain).size;
    const home = toleranceOf(this.configuration);
    const weakest = this.configuration.hasSecondPool ? 0 : home;
    const errors = this.hasBrokenDevice ? ANY : UNHEALTHY;
    const allow = (subject: string): void =>
      void this.conditions.begin(new RegExp(`^(?=${subject})${errors.source}`, 's'), { includesDamage: true });
    allow(OF_PLAIN.source);
    if (count > weakest) allow(OF_ALL.source);
    if (count > 1) allow(OF_OTHERS.source);
    if (count > home) allow('(?!tenant)');
  }

  addAll(): void {
    for (let rank = 0; rank < this.configuration.ranks; rank++) this.add(rank);
  }

  addDevice(domain: number | string): void {
    this.hasBrokenDevice = true;
    this.conditions.begin(DEVICE_LOG, { includesDamage: true });
    this.add(domain);
  }

  healed(): void {
    this.domains.clear();
    this.hasBrokenDevice = this.hasLostDevice = false;
  }
}
