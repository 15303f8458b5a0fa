// Kills workers with SIGKILL before and after each call of a model is recorded, on a real server.
import { usageOf } from '../../src/core/task/usage';
import { step } from '../support/agents';
import { carriedOut, repeatedCalls } from '../support/dying-workers';
import { logOf } from '../support/team-processes';
import { ANSWER, CALLS, NOTED, asked, cli, client, did, taken, useStage, workers } from './model-kills-stage';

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

(process.platform === 'linux' ? describe : describe.skip)('on Linux', () => {
  test('a restarted worker continues a model agent without its timeout and retry interval of an hour', async () => {
    const task = await client.start({ goal: 'to note', plan: { steps: [step('lost', 'patient')] } });
    await cli.start(['worker', '--role', 'agents'], workers('before model')).ended;
    expect(await carriedOut(cli, task, workers())).toBe(0);
    expect(await task.result()).toEqual({ lost: ANSWER });
    expect(did('lost')).toEqual(NOTED);
    expect(usageOf((await task.describe()).state)).toMatchObject([{ calls: CALLS + 1, unseen: 1 }]);
    expect((await logOf(task)).filter(({ type }) => type === 'stepRetried')).toMatchObject([
      { attempts: 1, failure: { type: 'TimedOut', message: 'Timed out: HEARTBEAT' } },
    ]);
  });
});
