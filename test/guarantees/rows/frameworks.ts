import { type Guarantee, step } from './guarantee';

export const FRAMEWORKS: readonly Guarantee[] = [
  {
    name: 'Other frameworks',
    claim:
      'A retry repeats no finished call of `context.model` or `context.tool`. Their budget holds, even if the agent catches errors.',
    async scenario({ start, service }) {
      service.reply('a call 2', 'fail');
      const run = await start([step('a', 'foreigner'), step('b', 'foreigner')], { budget: { calls: 3 } });
      expect(await run.outcome()).toEqual({ stopped: 'BudgetReached' });
      expect(service.log).toEqual(['a call 1', 'a tool', 'a call 2', 'a call 2', 'b call 1', 'b tool']);
      expect(await run.cost()).toMatchObject(service.billed);
    },
  },
];
