// The team imports the built package, and `callTask` must come from the same copy.
import { defineTeam } from 'cadre';
import { Replica } from 'cadre/knowledge';
import { callTask } from 'cadre/testing';
import type { TaskEvent } from '../../../src/core/event-log/event';
import { foldTask } from '../../../src/core/event-log/fold';
import { usageOf } from '../../../src/core/task/usage';
import { totalOf } from '../../../src/core/budget/usage';
import { options as teamOptions } from '../team/options';
import type { PathContext, Start } from './path';
import { outcomeOfError } from './tasks';

/** Runs the steps with `callTask`. */
export function inProcess({ cell, service, config: changes = {} }: PathContext): Start {
  const config = defineTeam({ ...teamOptions, ...changes });
  const knowledge = Replica.create('test');
  return async (steps, { answers: given = {}, ...limits } = {}) => {
    const answered = (step: string): void => void service.receive({ name: `${step} answered` });
    const approvals: Record<string, 'yes' | 'no'> = {};
    const answers = {};
    for (const [id, answer] of Object.entries(given)) {
      const step = steps.find((one) => one.id === id);
      const question = step?.agent === 'cautious' ? '1.approval' : id;
      if (step?.approval) approvals[id] = answer as 'yes' | 'no';
      // A prepared answer has no event, so it is logged when the agent reads it.
      else Object.defineProperty(answers, question, { get: () => (answered(id), answer) });
    }
    const events: TaskEvent[] = [];
    const onEvent = (event: TaskEvent): void => {
      events.push(event);
      if (event.type === 'approvalAnswered') answered(event.step);
    };
    const cancelled = new AbortController();
    const options = { ...limits, config, approvals, answers, knowledge, onEvent, signal: cancelled.signal };
    const call: Promise<unknown> = callTask('called', { cell, steps }, { ...options, full: true });
    call.catch(() => undefined);
    return {
      outcome: () => call.then((result) => ({ result }), outcomeOfError),
      cost: async () => totalOf(usageOf(foldTask(events))),
      cancel: async () => cancelled.abort(),
      parked: (step) => expect(call).rejects.toMatchObject({ type: 'NeedsAttention', details: { step } }),
      resolve: cannotContinue,
      resume: cannotContinue,
      undo: cannotContinue,
    };
  };
}

function cannotContinue(): never {
  throw new Error('callTask cannot continue a task: name the path `call` in `except` of the guarantee');
}
