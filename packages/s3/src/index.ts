export { Gateway, HEALTH_PATH, IDLE_TIMEOUT_MS_DEFAULT, type GatewayOptions } from './gateway.js';
export { sumOfMetrics, type MetricValues } from './observer.js';
