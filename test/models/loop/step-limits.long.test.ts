// A model agent makes as many calls as its task allows.
import { TestCadre } from '../../../src/testing/test-cadre';
import {
  MODEL_CALLS_MAXIMUM,
  NO_ROOM,
  effects,
  keepCalling,
  makeClerk,
  makeTeam,
  model,
  readResults,
  run,
} from './refund-team';

test('an agent that fills a task alone keeps all its work', async () => {
  await run(makeTeam([makeClerk()]), keepCalling('refund', 70));
  expect(effects.refunded).toHaveLength(MODEL_CALLS_MAXIMUM - 1);
}, 300_000);

test('on a server, a task and the turn of a thread complete at the limit', async () => {
  const team = await TestCadre.create(makeTeam([makeClerk()], undefined, 102));
  try {
    model.becomes(keepCalling('refund', 1));
    const task = await team.client.start('work', null);
    expect(await task.result()).toEqual(['partly done']);
    expect(readResults().at(-1)).toEqual(NO_ROOM);

    model.becomes(keepCalling('refund', 140));
    const thread = team.client.thread('refunds', { agent: 'clerk' });
    await (await thread.send('Refund all orders.')).result();
    expect((await thread.messages()).at(-1)?.text).toBe('partly done');
    expect(readResults().at(-1)).toEqual(NO_ROOM);
    expect(effects.undone).toBe(0);
  } finally {
    await team.close();
  }
}, 300_000);
