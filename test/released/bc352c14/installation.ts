import { ChatSite } from '../chat-site';
import { STORES, type StoreName } from '../d0d9f378/inputs';
import { reply } from './script';

const AGENTS: Record<string, string> = { chain: 'desk', remembers: 'host' };

/** The workflow of the teller's daily budget. */
export const BUDGET = 'hotel.budget.agent.teller';

const chooseOptions = (thread: string) => ({ agent: AGENTS[thread] ?? 'concierge', owner: thread });

/** The site for one entry of {@link STORES}. */
export class Installation extends ChatSite {
  constructor(folder: string, store: StoreName) {
    super(folder, { ...STORES[store], script: reply, chooseOptions });
  }

  async run(task: string, guest: string): Promise<unknown> {
    return (await this.client.start(task, { guest }, { id: guest })).result();
  }

  async say(thread: string, text: string): Promise<unknown> {
    return (await this.thread(thread).send(text)).result();
  }

  async readBudget() {
    return (await this.client.budgets.list()).find(({ account }) => account === 'agent.teller')?.state;
  }
}
