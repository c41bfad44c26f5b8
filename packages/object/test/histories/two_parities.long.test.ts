import { exploreAll } from './schedules.js';

exploreAll('EC_2P2G1');
