import assert from 'node:assert/strict';
import { setTimeout as delay } from 'node:timers/promises';
import type { ScriptedRequest } from 'cadre/testing';
import { until } from '../support/cli';
import { findPosition } from './b730a9a5/script';
import { ChatSite } from './chat-site';

/** Time in ms between two reads of a task. Frequent reads would slow its worker down. */
const POLL_INTERVAL = 1000;
/** In ms. All tasks of an archive continue at once on one worker, which is slow on a busy machine. */
const PATIENCE = 110_000;

/** A site whose tasks and turns each serve one guest. */
export class HotelSite extends ChatSite {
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

  /** Returns the model requests for a guest that today's code has made. */
  listRequests(guest: string): ScriptedRequest[] {
    return this.model.calls.map(({ request }) => request).filter((one) => findPosition(one).guest === guest);
  }

  /** Returns the body of the first of these requests. */
  readSent(guest: string): string {
    return JSON.stringify(this.listRequests(guest)[0]?.body);
  }

  async readTexts(thread: string): Promise<string[]> {
    const messages = await this.handler.messages({ thread });
    return messages.flatMap(({ parts }) =>
      parts.flatMap((part) => (part.type === 'text' ? [part.text] : [])),
    );
  }

  /** Answers the task's next questions with `yes`, and returns its result. Fails at once if a step waits for more. */
  async finish(id: string, questions = id.endsWith('asks') ? 1 : 0): Promise<unknown> {
    const task = this.client.task(id);
    let answered = 0;
    const result = task.result();
    const ended = Promise.allSettled([result]);
    for (;;) {
      const waiting = await this.waitForPerson(id, ended);
      if (waiting === undefined) break;
      assert.notEqual(waiting.kind, 'parked', `A step of ${id} needs attention: ${JSON.stringify(waiting)}`);
      const { hash } = await task.question(waiting.step);
      answered += 1;
      assert.ok(answered <= questions, `${id} has asked more than ${questions} questions`);
      await task.answer(waiting.step, 'yes', { hash, by: 'mara' });
    }
    assert.equal(answered, questions, `${id} has asked only ${answered} of ${questions} questions`);
    return result;
  }

  /** Returns the next step that needs a person, or nothing if `ended` resolves first. */
  private async waitForPerson(id: string, ended: Promise<unknown>) {
    let waiting: { step: string; kind: string } | undefined;
    await until(async () => {
      const { steps } = (await this.client.task(id).describe()).state;
      const all = Object.entries(steps).map(([step, state]) => ({ ...state, step }));
      waiting = all.find(({ kind }) => ['asking', 'awaitingApproval', 'parked'].includes(kind));
      return waiting !== undefined || Promise.race([ended.then(() => true), delay(POLL_INTERVAL, false)]);
    }, PATIENCE);
    return waiting;
  }
}
