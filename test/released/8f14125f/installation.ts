import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { HotelSite } from '../hotel-site';
import type { Serving } from '../serving';
import * as builtChat from './built-chat';
import { reply } from './script';

/** Each entry is an archive, `NAME.tar.gz`. */
export const STORES = {
  stored: { postgres: false, encrypted: false },
  'stored-encrypted-postgres': { postgres: true, encrypted: true },
} as const;

export type StoreName = keyof typeof STORES;

/** The guests of the batch. The worker was killed in the second row. */
export const ROWS = ['clerk-reused-1', 'clerk-reused-2-hangs', 'clerk-reused-3'];

function chooseOptions() {
  return { agent: 'concierge', tenant: 'acme', owner: 'ada' };
}

/** The site for one entry of {@link STORES}. The archives have no copy of the team. */
export class Installation extends HotelSite {
  constructor(folder: string, store: StoreName) {
    super(folder, { ...STORES[store], script: reply, builtChat, chooseOptions });
    for (const path of ['8f14125f/team', 'b54783c7/team/parts.ts'])
      cpSync(join(__dirname, '..', path), this.file(path), { recursive: true });
  }

  override startWorker(): Promise<Serving> {
    return super.startWorker('8f14125f/team/cadre.config.ts');
  }

  /** The first word of `guest` is the agent. A guest with a tenant's name belongs to that tenant. */
  start(guest: string) {
    const tenant = /acme|globex/.exec(guest)?.[0];
    return this.client.start(
      `see-${guest.split('-')[0]}`,
      { guest },
      { id: guest, ...(tenant && { tenant }) },
    );
  }
}
