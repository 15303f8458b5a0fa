import { ChatSite } from '../chat-site';
import { STORES, type StoreName } from '../d0d9f378/inputs';
import { reply } from './script';

/** Each task and each thread has its own user, with the same id. */
const actFor = (id: string) => ({ context: { user: { id } } });

const chooseOptions = (thread: string) => ({
  ...actFor(thread),
  agent: thread.startsWith('guarded') ? 'guard' : 'concierge',
  owner: thread,
});

/** The site for one entry of {@link STORES}. */
export class Installation extends ChatSite {
  constructor(folder: string, store: StoreName) {
    super(folder, { ...STORES[store], script: reply, chooseOptions });
  }

  /** The first word of `guest` is the name of the task. */
  start(guest: string) {
    return this.client.start(guest.split('-')[0] ?? '', { guest }, { ...actFor(guest), id: guest });
  }

  async say(thread: string, text: string): Promise<unknown> {
    return (await this.thread(thread).send(text)).result();
  }

  /** Returns the step of a task that waits for an approval. */
  async findAskingStep(id: string): Promise<string | undefined> {
    const { steps } = (await this.client.task(id).describe()).state;
    return Object.entries(steps).find(([, { kind }]) => kind === 'asking')?.[0];
  }
}
