import { cpSync } from 'node:fs';
import { join } from 'node:path';
import type { Script } from 'cadre/testing';
import { HotelSite } from '../hotel-site';
import { STORES, type StoreName, actFor, chooseOptions } from './inputs';
import { reply } from './script';

/** The site for one entry of {@link STORES}. The archives have no copy of the team. */
export class Installation extends HotelSite {
  constructor(folder: string, store: StoreName, script: Script = reply) {
    const { encrypted = false, postgres = false } = STORES[store];
    super(folder, { encrypted, postgres, script, chooseOptions });
    cpSync(join(__dirname, 'team'), this.file('team'), { recursive: true });
  }

  /** The first word of `guest` is the name of the task. */
  start(guest: string, options: { budget?: { steps: number } } = {}) {
    return this.client.start(
      guest.split('-')[0] ?? '',
      { guest },
      { ...actFor(guest), ...options, id: guest },
    );
  }
}
