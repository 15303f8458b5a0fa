// Kills workers with SIGKILL before and after each call of a model is recorded, on a real server.
import { usageOf } from '../../../src/core/task/usage';
import { carriedOut, repeatedCalls } from '../../support/dying-workers';
import { ANSWER, CALLS, NOTED, asked, cli, did, taken, useStage, workers } from './model-kills-stage';

useStage();

test('an agent that is killed after each recorded call has paid for each once, and ran each tool once', async () => {
  const task = await taken('after');
  expect(await carriedOut(cli, task, workers('after model'))).toBe(CALLS);
  expect(await task.result()).toEqual({ after: ANSWER });
  expect(asked('after')).toEqual(Array(CALLS).fill(1));
  expect(did('after')).toEqual(NOTED);
  const { state } = await task.describe();
  expect(usageOf(state)).toMatchObject([{ model: 'compatible/scripted', calls: CALLS, unseen: 0 }]);
  expect(await repeatedCalls(task)).toEqual([]);
}, 180_000);
