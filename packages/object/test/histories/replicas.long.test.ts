import { exploreAll } from './schedules.js';

exploreAll('RP_2G1');
