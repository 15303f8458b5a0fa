import { type Guarantee, NO_PIVOT, step } from './guarantee';

const WITH_APPROVAL = [step('a', 'booker'), step('b'), step('c', 'booker', { approval: {} })];

export const PEOPLE: readonly Guarantee[] = [
  {
    name: 'Question',
    claim: "An agent gets a person's answer. Effects of `once` before the question are not repeated.",
    async scenario({ start, service }) {
      const run = await start([step('a'), step('b'), step('c', 'asker')], { answers: { c: 'Oslo' } });
      expect(await run.outcome()).toEqual({ result: 'Oslo' });
      expect(service.log).toEqual(['a act', 'b act', 'c offer', 'c answered', 'c chose Oslo']);
    },
  },
  {
    name: 'Approval',
    claim: 'A step starts only after its approval.',
    async scenario({ start, service }) {
      const run = await start(WITH_APPROVAL, { answers: { c: 'yes' } });
      expect(await run.outcome()).toEqual({ result: ['a', 'b', 'c'] });
      expect(service.log).toEqual(['a act', 'b act', 'c answered', 'c act']);
    },
  },
  {
    name: 'Refused approval',
    claim: 'The step never starts, and the steps before it are undone.',
    async scenario({ start, service }) {
      const run = await start(WITH_APPROVAL, { answers: { c: 'no' } });
      expect(await run.outcome()).toEqual({ failed: 'ApprovalRefused' });
      expect(service.log).toEqual(['a act', 'b act', 'c answered', 'a undo']);
    },
  },
  {
    name: 'Resolution',
    claim: "A person's `retry` runs only the failed step again.",
    except: { call: '`callTask` rejects if a person must decide, so there is no task left to resolve.' },
    async scenario({ start, service, path }) {
      service.reply('c act', 'refuse');
      const run = await start([
        step('a', 'booker'),
        step('b', 'plain', path in NO_PIVOT ? {} : { kind: 'pivot' }),
        step('c', 'plain', { kind: 'retryable' }),
      ]);
      await run.parked('c');
      await run.resolve('c', 'retry');
      expect(await run.outcome()).toEqual({ result: ['a', 'b', 'c'] });
      expect(service.log).toEqual(['a act', 'b act', 'c act', 'c act']);
    },
  },
];
