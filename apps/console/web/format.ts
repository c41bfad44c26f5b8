const THREE_DIGITS = new Intl.NumberFormat('en', { maximumSignificantDigits: 3 });
const INTEGER = new Intl.NumberFormat('en', { maximumFractionDigits: 0 });
const TIME = new Intl.DateTimeFormat('en-GB', { timeStyle: 'medium' });
const DAY = new Intl.DateTimeFormat('en', { month: 'short', day: 'numeric' });

/** In steps of 1000, as `dmg` prints sizes. */
function scaled(value: number, units: readonly string[]): string {
  const [unit = '', ...larger] = units;
  return value >= 999.5 && larger.length > 0 ? scaled(value / 1000, larger) : `${THREE_DIGITS.format(value)}${unit}`;
}

export const formatBytes = (bytes: number): string => scaled(Math.round(bytes), [' B', ' kB', ' MB', ' GB', ' TB', ' PB', ' EB']);
export const formatRate = (perSecond: number): string => scaled(Math.round(perSecond * 10) / 10, ['', 'k', 'M', 'G']);
export const formatLatency = (us: number): string => scaled(us, [' µs', ' ms', ' s']);
export const formatCount = (count: number): string => INTEGER.format(count);
export const formatPercent = (share: number): string => `${Math.floor(share * 100)}%`;
export const formatTime = (unixMs: number): string => TIME.format(unixMs);
export const formatDateTime = (unixMs: number): string => `${DAY.format(unixMs)}, ${TIME.format(unixMs)}`;

export function formatDuration(seconds: number): string {
  if (seconds < 120) return `${Math.ceil(seconds)} s`;
  return seconds < 7200 ? `${Math.round(seconds / 60)} min` : `${THREE_DIGITS.format(seconds / 3600)} h`;
}

export function plural(count: number, noun: string): string {
  return `${formatCount(count)} ${noun}${count === 1 ? '' : 's'}`;
}

export function sentence(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1);
}
