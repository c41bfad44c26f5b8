import { DAOS_VERSION, hostActivity, memberStateByName, resolveHosts, systemQuery, type ControlClient } from '@daos/control';
import type { HostActivityResp_Event, HostActivityResp_Ssd } from '@daos/proto/ctl/activity';

import { IO_METRICS, IoMeter } from './io_meter.js';
import type { ActivityReport, EventReport, RankReport, SsdReport } from './reports.js';

/** A server waits 1.5 s for a stalled engine. */
const HOST_TIMEOUT_MS = 2_500;
const EVENTS_MAX = 100;
const ZERO_CELSIUS_KELVINS = 273;
const NO_RANK = 0xffff_ffff;
const SEVERITIES: Readonly<Record<number, EventReport['severity']>> = { 1: 'error', 2: 'warning' };

/** The I/O rates, SSDs and RAS events of all servers. Events stay known after their server has gone. */
export class Activity {
  private readonly meter = new IoMeter();
  private hosts: readonly string[];
  private events: readonly EventReport[] = [];

  constructor(private readonly client: ControlClient) {
    this.hosts = resolveHosts(client.config.hostlist, client.config.port);
  }

  /** From now on, asks the servers of these ranks: the configuration need not list them all. */
  follow(ranks: readonly Pick<RankReport, 'state' | 'address'>[]): void {
    const addresses = ranks.filter(({ state }) => state !== 'AdminExcluded').map(({ address }) => address);
    if (addresses.length > 0) this.hosts = [...new Set(addresses)];
  }

  /** Asks the management service for the servers. Without a reply they stay the same. */
  async discover(): Promise<void> {
    const found = await systemQuery(this.client, { failOnUnavailable: true }, { timeoutMs: HOST_TIMEOUT_MS }).catch(() => undefined);
    this.follow(found?.members.map(({ addr, state }) => ({ address: addr, state: memberStateByName(state) ?? 'Unknown' })) ?? []);
  }

  async query(signal: AbortSignal): Promise<ActivityReport> {
    const { hosts } = this;
    const { answers, errors } = await hostActivity(this.client, IO_METRICS, { hosts, signal, timeoutMs: HOST_TIMEOUT_MS });
    const reported = answers.flatMap(({ response }) => response.events.flatMap(eventOf));
    // Each poll returns the events of the last one, and the leader also has those that were forwarded to it.
    const distinct = new Map([...this.events, ...reported].map((event) => [JSON.stringify(event), event]));
    this.events = [...distinct.values()].sort((a, b) => b.timeMs - a.timeMs).slice(0, EVENTS_MAX);
    const readings = answers.flatMap(({ response }) => response.engines);
    const builds = new Set(answers.map(({ response }) => response.build || 'package 0.1.0'));
    return {
      versions: [`DAOS ${DAOS_VERSION}`, ...[...builds].sort()].join(' · '),
      samples: this.meter.add(Date.now(), readings),
      events: this.events,
      ssds: answers
        .flatMap(({ response }) => response.ssds.flatMap(ssdOf))
        .sort((a, b) => Number(b.isFailing) - Number(a.isFailing) || a.rank - b.rank),
      failures: errors.entries().map(({ hosts, short }) => `${hosts}: ${short}`),
    };
  }
}

function eventOf({ name, event }: HostActivityResp_Event): EventReport[] {
  if (!event) return [];
  const { timestamp, severity, msg: message, hostname: host, rank, poolUuid } = event;
  const timeMs = Date.parse(timestamp) || 0;
  return [{ timeMs, name, severity: SEVERITIES[severity] ?? 'notice', message, host, rank: rank === NO_RANK ? undefined : rank, poolUuid }];
}

function ssdOf({ rank, ctrlr, isFailing }: HostActivityResp_Ssd): SsdReport[] {
  if (!ctrlr) return [];
  const { pciAddr: address, model, serial, problem, healthStats: health } = ctrlr;
  const smart = health && {
    usedPercent: health.percentageUsed,
    sparePercent: health.availSpare ?? 0,
    temperatureCelsius: health.temperature - ZERO_CELSIUS_KELVINS,
    mediaErrors: Number(health.mediaErrs),
  };
  return [{ rank, address, model, serial, isFailing, problem, smart }];
}
