// Up to 0.7.0, CADRE_EARLIER_KNOWLEDGE recorded the view of a step without its causes. Such steps continue.
import { z } from 'zod';
import { type AgentContext, defineTask } from '../../../src';
import { LearnedSteps } from '../../../src/activities/crdt/learned-steps';
import { StepKnowledge, type StepKnowledgeOptions } from '../../../src/activities/crdt/step-knowledge';
import { agent } from '../../support/agents';
import { startServerCadre } from '../../support/server-cadre';

const count = (name: unknown, { knowledge }: AgentContext) => knowledge.counter(name as string);

const clerk = agent('clerk', async (name, context) => {
  const seen = await count(name, context).value();
  count(name, context).increment(10);
  return seen;
});
/** Reads before and after a delegate. Only its first attempt records the earlier view. */
const restarted = agent('restarted', async (name, context) => {
  const before = await count(name, context).value();
  jest.restoreAllMocks();
  await context.call(reader, name);
  await context.call(clerk, name);
  return [before, await count(name, context).value()];
});
const resumed = defineTask({
  name: 'resumed',
  description: 'Counts, and then starts a lead',
  input: z.string(),
  run: async (name, { call }) => {
    await call(clerk, name);
    return call(restarted, name);
  },
});
const reader = agent('reader', (name, context) => count(name, context).value());

function recordEarlierViews(): void {
  const knowledge = StepKnowledge.prototype as unknown as { storeView(learned: unknown): Promise<unknown> };
  jest.spyOn(knowledge, 'storeView').mockImplementation(async function (
    this: { options: StepKnowledgeOptions },
    learned,
  ) {
    return { learned, savedExecutions: this.options.causes?.earlier?.executions.length };
  });
  jest.spyOn(LearnedSteps.prototype, 'link').mockImplementation(async function (this: LearnedSteps, learned) {
    return { earlier: await this.list(learned, 0) } as object;
  });
}

test('a resumed task with an earlier view sees its saved changes once', async () => {
  const cadre = await startServerCadre([clerk, restarted, reader], { tasks: [resumed] as never });
  try {
    recordEarlierViews();
    const task = await cadre.client.start('resumed', 'saved', { budget: { steps: 1 } });
    await expect(task.result()).rejects.toMatchObject({ type: 'BudgetReached' });
    const next = await task.resume({ budget: { steps: 50 } });
    expect(await next.result()).toEqual([10, 20]);
  } finally {
    await cadre.close();
  }
});
