import { join } from 'node:path';
import { ChatSite } from '../chat-site';
import type { Serving } from '../serving';
import * as builtChat from './built-chat';
import { STORES, type StoreName, chooseOptions } from './inputs';
import { reply } from './script';

/** The site for one entry of {@link STORES}. A rehearsal continues only with the archive's unchanged copy of `team`. */
export class Installation extends ChatSite {
  constructor(folder: string, store: StoreName) {
    super(folder, { ...STORES[store], script: reply, builtChat, chooseOptions });
  }

  startRehearsal(time: number): Serving {
    return this.serve([join(__dirname, 'rehearse.js'), String(time)], 'SIGKILL');
  }
}
