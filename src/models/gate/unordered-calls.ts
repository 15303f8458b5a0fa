/** The calls that are no part of a model's answer, such as those of `context.tool`. They start at once. */
import { setImmediate } from 'node:timers/promises';
import type { AgentContext } from '../../activities/agent-context';
import { BrowserQuestion } from '../tools/browser-question';
import type { Admission } from './answer-order';

export class UnorderedCalls {
  /** One promise per running call. It resolves when the call has ended, or is about to ask a person. */
  private readonly working = new Set<Promise<void>>();
  private lastAsker: Promise<unknown> = Promise.resolve();

  constructor(private readonly context: AgentContext) {}

  async run<Result>(work: (admission: Admission) => Promise<Result>): Promise<Result> {
    let stop = (): void => undefined;
    const working = new Promise<void>((resolve) => {
      stop = resolve;
    });
    this.working.add(working);
    try {
      return await work({
        waited: undefined,
        isolate: async () => {
          stop();
          // A question ends the attempt, so it waits for the calls that have started together with this one.
          await (this.lastAsker = this.lastAsker
            .then(() => setImmediate())
            .then(() => Promise.all(this.working)));
        },
        admitNext: () => undefined,
        shareQuestion: (add) => {
          const question = new BrowserQuestion(this.context);
          add(question);
          return Promise.resolve(question);
        },
      });
    } finally {
      stop();
      this.working.delete(working);
    }
  }
}
