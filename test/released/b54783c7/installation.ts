import { cpSync } from 'node:fs';
import { join } from 'node:path';
import type { Script } from 'cadre/testing';
import { ChatSite } from '../chat-site';
import * as builtChat from './built-chat';
import { STORES, type StoreName, actFor, chooseOptions } from './inputs';
import { reply } from './script';

/** The site for one entry of {@link STORES}. The archives have no copy of the team. */
export class Installation extends ChatSite {
  constructor(folder: string, store: StoreName, script: Script = reply) {
    const { encrypted = false, postgres = false } = STORES[store];
    super(folder, { encrypted, postgres, script, builtChat, chooseOptions });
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

  async say(thread: string, text: string): Promise<unknown> {
    return (await this.thread(thread).send(text)).result();
  }

  /** Returns the step of a task that waits for an answer. */
  async findAskingStep(id: string): Promise<string | undefined> {
    const { steps } = (await this.client.task(id).describe()).state;
    return Object.entries(steps).find(([, { kind }]) => kind === 'asking')?.[0];
  }

  /** Answers the open question of a task. Returns false if it has none. */
  async answer(id: string, answer: string): Promise<boolean> {
    const step = await this.findAskingStep(id);
    if (step === undefined) return false;
    const task = this.client.task(id);
    await task.answer(step, answer, { hash: (await task.question(step)).hash, by: 'mara' });
    return true;
  }
}
