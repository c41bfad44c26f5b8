import { exploreAll } from './schedules.js';

exploreAll('EC_2P1G1');
