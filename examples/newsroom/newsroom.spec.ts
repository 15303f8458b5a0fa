// newsroom.spec.ts
import { afterAll, afterEach, beforeAll, expect, jest, test } from '@jest/globals';
import { TestCadre } from 'cadre/testing';
import config from './cadre.config';
import { services } from './services';

jest.setTimeout(120_000);
let team: TestCadre;
beforeAll(async () => {
  team = await TestCadre.create(config);
});
afterEach(() => {
  jest.restoreAllMocks();
});
afterAll(() => team.close());

test('leader election: the next leader repeats an interrupted decision in a higher term', async () => {
  jest.spyOn(services, 'crashOnRequest').mockImplementationOnce(async () => {
    await team.client.leader.resign();
  });
  const { outputs } = await team.run({ goal: 'the whales' });
  expect(outputs).toMatchObject({ aggregate: { term: 2 } }); // a TestCadre starts in term 1
});

test('saga: a failed task undoes its steps in reverse order', async () => {
  const save = jest.spyOn(services, 'save');
  const remove = jest.spyOn(services, 'remove');
  await expect(team.run({ goal: 'a secret' })).rejects.toMatchObject({ type: 'StepFailed' });
  const [finding1, finding2, draft] = save.mock.calls.map(([key]) => key);
  const [_refused, next, ...last] = remove.mock.calls.map(([key]) => key);
  expect(next).toBe(draft);
  expect(new Set(last)).toEqual(new Set([finding1, finding2])); // parallel steps have no order
});

test('CRDTs: parallel tasks lose no finding, and the replicas agree', async () => {
  const { knowledge } = team.client;
  await Promise.all([team.run({ goal: 'the gulls' }), team.run({ goal: 'the seals' })]);
  while (!(await knowledge.check()).agree) await team.environment.sleep('10 seconds');
  expect((await knowledge.check()).replicas.length).toBeGreaterThan(1);
  const [findings] = (await knowledge.read()).crdts;
  expect(findings?.value).toContain('news of the gulls (web)');
  expect(findings?.value).toContain('news of the seals (web)');
});

test('event sourcing: the log has a failure that the result does not show', async () => {
  const { task } = await team.run({ goal: 'the 1890 flood' });
  const states = [];
  for await (const { type, number } of task.events()) {
    if (type === 'stepFailed') states.push((await task.log.stateAt({ number })).state);
  }
  expect(states).toMatchObject([{ steps: { news: { kind: 'failed' }, draft: { kind: 'waiting' } } }]);
});

test('circuit breaker: a broken service gets no calls until a cooldown has passed', async () => {
  const search = jest.spyOn(services, 'web').mockRejectedValue(new Error('The search is down'));
  await team.run({ goal: 'the storm' });
  await team.run({ goal: 'the fog' });
  expect(search).toHaveBeenCalledTimes(2); // both by the first task

  search.mockResolvedValue('news of the calm (web)');
  await team.environment.sleep('1 hour');
  await team.run({ goal: 'the calm' });
  expect(search).toHaveBeenLastCalledWith('news of the calm');
});
