// A replay gets the results of parallel local activities at once, although they arrived one by one.
import { setTimeout as delay } from 'node:timers/promises';
import { Worker } from '@temporalio/worker';
import { PREBUILT_BUNDLE } from '../../../src/workers/build-id';
import { agent } from '../../support/agents';
import { rounds } from '../../support/size';
import { broken, echo, useStage } from './stage';

const quick = agent(
  'quick',
  async (input, context) => {
    await delay(Number(input) * 5);
    if (input === 4) return context.call(echo, input);
    return Number(input) % 2 === 0 ? input : broken.act(input, context);
  },
  { policy: { local: true, startToClose: 5000 } },
);
const { start, client } = useStage({ agents: [quick] });

test('passes replay next to local agents and reassignments', async () => {
  const histories = [];
  for (let round = 0; round < rounds(2, 8); round += 1) {
    const agents =
      round % 2 === 0 ? [quick, quick, quick, quick, quick] : [broken, echo, broken, echo, broken];
    const task = await start(({ call }) =>
      Promise.all(
        agents.map((one, index) =>
          call(one, index)
            .catch(() => index)
            .then(() => call(echo, index)),
        ),
      ),
    );
    expect(await task.result()).toEqual([0, 1, 2, 3, 4]);
    histories.push({
      workflowId: `round ${round}`,
      history: await client().temporal.workflow.getHandle(task.id).fetchHistory(),
    });
  }
  const errors = [];
  for await (const { workflowId, error } of Worker.runReplayHistories(
    { workflowBundle: { codePath: PREBUILT_BUNDLE } },
    histories,
  ))
    if (error !== undefined) errors.push(`${workflowId}: ${error.message}`);
  expect(errors).toEqual([]);
});
