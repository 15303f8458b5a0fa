import { setTimeout as delay } from 'node:timers/promises';
import { until } from '../../support/cli';
import { PATIENCE } from './service';

/** In ms. Dozens of cells wait at the same time, and their requests must not starve the worker. */
const INTERVAL = 250;

/** Waits until a condition holds that takes a request to the server. */
export function pollServer(holds: () => Promise<boolean>): Promise<void> {
  return until(async () => (await holds()) || delay(INTERVAL, false), PATIENCE);
}
