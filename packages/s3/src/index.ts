export { CACHE_BYTES_MIN } from '@daos/dfs/keyspace';
export { CACHE_BYTES_DEFAULT, Gateway, HEALTH_PATH, IDLE_TIMEOUT_MS_DEFAULT, type GatewayOptions } from './gateway.js';
export { sumOfMetrics, type MetricValues } from './observer.js';
