/** A ready-made task with which a model sleeps. */
import type { Duration } from '@temporalio/common';
import { z } from 'zod';
import { markBuiltIn, readBuiltIn } from '../../activities/definition/built-in-mark';
import { type Task, defineTask } from '../../activities/tasks/define-task';
import { WAIT_MAXIMUM } from '../../activities/run/task-function';
import { CadreError } from '../../core/errors/failures';
import { refuseUnknownOptions } from '../../core/errors/ignored-options';
import { shownJson } from '../../core/values/json';
import { durationMs } from '../../activities/definition/policy-fields';

/** Options of {@link waitTask}. */
export interface WaitTaskOptions {
  /** The longest time of one wait: milliseconds, or a duration such as `'10 minutes'`. 1 second to 10 years. */
  readonly max: Duration;
  /** Name of the task, and of the model's tool. Default `wait`. */
  readonly name?: string;
}

const KIND = 'waitTask';
const SECOND = 1000;

/**
 * Returns a task with which a model sleeps for a time that it chooses, without occupying a worker. List it in `agents` of
 * the model agent, and in `tasks` of the team. Throws ConfigInvalid or NameInvalid.
 *
 * @example
 * const wait = waitTask({ max: '10 minutes' });
 */
export function waitTask(options: WaitTaskOptions): Task<{ seconds: number }, string> {
  const given = { ...options };
  refuseUnknownOptions('waitTask', given, { max: true, name: true });
  const { max, name = 'wait' } = given;
  const maxMs = durationMs(max);
  if (!(maxMs >= SECOND && maxMs <= WAIT_MAXIMUM))
    throw new CadreError(
      'ConfigInvalid',
      `Expected \`max\` of waitTask to be 1 second to 10 years, such as '10 minutes', got ${shownJson(max)}`,
    );
  const maxSeconds = Math.floor(maxMs / SECOND);
  const task = defineTask({
    name,
    description: `Waits for 1 to ${maxSeconds} seconds. Use it before you check again on something that takes time.`,
    input: z.object({ seconds: z.number().min(1).max(maxSeconds) }),
    async run({ seconds }, { sleep }) {
      await sleep(seconds * SECOND);
      return `Waited ${seconds} s.`;
    },
  });
  return markBuiltIn(task, KIND, given);
}

/** Returns true for a result of {@link waitTask}. A copy with another `run` is no such task. */
export function isWaitTask(delegate: object): boolean {
  const run: unknown = Reflect.get(delegate, 'run');
  return typeof run === 'function' && readBuiltIn(run)?.kind === KIND;
}
