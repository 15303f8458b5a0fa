// The store loses the blocks with the earlier calls of a code agent, as after the restore of a backup.
import { z } from 'zod';
import { defineTask } from '../../src';
import { TestCadre } from '../../src/testing';
import { agent } from '../support/agents';
import { until } from '../support/cli';

jest.setTimeout(120_000);

const ITEMS = Array.from({ length: 20 }, (_, item) => item);
/** The attempt that calls this item stores the first block. */
const AFTER_FIRST_BLOCK = 17;

const handled: unknown[] = [];
const helper = agent('helper', async (item, { artifacts }) => {
  if (item === AFTER_FIRST_BLOCK) await artifacts.removeRecords?.('copies');
  handled.push(item);
  return item;
});
const lead = agent('lead', async (_input, { call }) => {
  const outputs: unknown[] = [];
  for (const item of ITEMS) outputs.push(await call(helper, item));
  return outputs;
});
const work = defineTask({
  name: 'work',
  description: 'Works',
  input: z.object({}),
  run: (_input, { call }) => call(lead, null),
});

let team: TestCadre;
beforeAll(async () => {
  team = await TestCadre.create({ agents: [lead, helper], tasks: [work] });
});
afterAll(() => team.close());

test('a code agent whose stored calls are lost continues after a retry, and repeats no call', async () => {
  const task = await team.client.start('work', {});
  const readPhase = async () => (await task.describe()).state.phase;
  await until(async () => 'failure' in (await readPhase()));
  expect(await readPhase()).toMatchObject({ step: 'lead', failure: { type: 'ArtifactMissing' } });

  await task.resolve('lead', 'retry');
  await until(async () => {
    const { phase, resolutions } = (await task.describe()).state;
    return resolutions?.['lead'] === 1 && (phase.kind === 'completed' || 'failure' in phase);
  });
  expect(await readPhase()).toMatchObject({ kind: 'completed' });
  expect(await task.result()).toEqual(ITEMS);
  expect(handled).toEqual(ITEMS);
});
