import { ChatSite } from '../chat-site';
import { STORES, type StoreName, chooseOptions } from './inputs';
import { reply } from './script';

/** The site for one entry of {@link STORES}. */
export class Installation extends ChatSite {
  constructor(folder: string, store: StoreName) {
    super(folder, { ...STORES[store], script: reply, chooseOptions });
  }
}
