import { type Guarantee, step } from './guarantee';

const NO_LEADER =
  'The leader reassigns steps, and a saga has no leader. Use the fallback of a breaker, or catch the failure in workflow code.';

export const STEPS: readonly Guarantee[] = [
  {
    name: 'Result',
    claim: 'Each step runs once and gets the output that it needs. The caller gets the result.',
    async scenario({ start, service }) {
      const run = await start([step('a'), step('b', 'booker'), step('c')]);
      expect(await run.outcome()).toEqual({ result: ['a', 'b', 'c'] });
      expect(service.log).toEqual(['a act', 'b act', 'c act']);
    },
  },
  {
    name: 'Failure',
    claim: 'The caller gets the failure of a step. Later steps do not start.',
    async scenario({ start, service }) {
      service.reply('b act', 'refuse');
      const run = await start([step('a'), step('b'), step('c')]);
      expect(await run.outcome()).toEqual({ failed: 'Refused' });
      expect(service.log).toEqual(['a act', 'b act']);
    },
  },
  {
    name: 'Attempts',
    claim: 'A step gets the attempts of its policy, all with the same idempotency key.',
    async scenario({ start, service }) {
      service.reply('a act', 'fail', 'fail');
      service.reply('b act', 'fail', 'fail', 'fail');
      const run = await start([step('a'), step('b')]);
      expect(await run.outcome()).toEqual({ failed: 'Unavailable' });
      expect(service.log).toEqual(['a act', 'a act', 'a act', 'b act', 'b act', 'b act']);
      const keys = service.requests.map(({ idempotencyKey }) => idempotencyKey);
      expect(keys.map((key) => keys.indexOf(key))).toEqual([0, 0, 0, 3, 3, 3]);
    },
  },
  {
    name: 'Checkpoint',
    claim: 'A retry continues from the last checkpoint.',
    async scenario({ start, service }) {
      service.reply('b page 2', 'fail');
      const run = await start([step('a'), step('b', 'importer')]);
      expect(await run.outcome()).toEqual({ result: 'imported' });
      expect(service.log).toEqual(['a act', 'b page 1', 'b page 2', 'b page 2', 'b page 3']);
    },
  },
  {
    name: 'Effect once',
    claim: 'A retry does not repeat an effect of `once`.',
    async scenario({ start, service }) {
      service.reply('b receipt', 'fail');
      const run = await start([step('a', 'payer'), step('b', 'payer')]);
      expect(await run.outcome()).toEqual({ result: 'paid' });
      expect(service.log).toEqual(['a charge', 'a receipt', 'b charge', 'b receipt', 'b receipt']);
    },
  },
  {
    name: 'Recorded call',
    claim: 'A retry does not repeat a recorded call of a model or a tool.',
    async scenario({ start, service }) {
      service.reply('b call 2', 'fail');
      const run = await start([step('a'), step('b', 'writer')]);
      expect(await run.outcome()).toEqual({ result: 'written' });
      expect(service.log).toEqual(['a act', 'b call 1', 'b tool', 'b call 2', 'b call 2']);
    },
  },
  {
    name: 'Private input',
    claim: "A prompt contains the input of its step, but not the rest of the task's input.",
    async scenario({ start, service }) {
      // The prompt of a call names the first step with an untrusted result.
      const run = await start([step('first'), step('card-4242'), step('a', 'payer'), step('b', 'writer')]);
      expect(await run.outcome()).toEqual({ result: 'written' });
      const { prompt } = await service.received('b call 1');
      expect(prompt).toContain('paid');
      expect(prompt).not.toContain('card-4242');
    },
  },
  {
    name: 'Reassignment',
    claim: 'An agent with the same skill takes over a failed step.',
    except: { saga: NO_LEADER, code: NO_LEADER },
    async scenario({ start, service }) {
      service.reply('c act', 'fail', 'fail', 'fail');
      const run = await start([step('a'), step('b'), step('c', 'specialist')]);
      expect(await run.outcome()).toEqual({ result: 'substituted' });
      expect(service.log).toEqual(['a act', 'b act', 'c act', 'c act', 'c act', 'c substitute']);
    },
  },
  {
    name: 'Breaker',
    claim: 'An open breaker stops the calls of this step and of later ones. The fallback takes over.',
    except: { call: 'Breakers are workflows, and `callTask` has no server. Use `TestCadre`.' },
    async scenario({ start, service, path, workers }) {
      for (const request of ['c act', 'd act']) service.reply(request, ...Array<'fail'>(10).fill('fail'));
      const run = await start([
        step('a'),
        step('b'),
        step('c', `guarded-${path}`),
        step('d', `guarded-${path}`),
      ]);
      expect(await run.outcome()).toEqual({ result: 'substituted' });
      // Another worker may call again before it learns that the breaker is open. Each function is a separate worker.
      const hasOthers = path === 'lambda' || workers > 1;
      const isLate = (line: string, index: number) => hasOthers && index > 3 && line.endsWith(' act');
      expect(service.log.filter(isLate).length).toBeLessThan(5);
      const log = service.log.filter((line, index) => !isLate(line, index));
      expect(log).toEqual(['a act', 'b act', 'c act', 'c act', 'c substitute', 'd substitute']);
    },
  },
  {
    name: 'Knowledge',
    claim: 'Later tasks read what an agent has learned. Each change counts once.',
    async scenario({ start }) {
      const learning = await start([step('a', 'learner'), step('b', 'learner')]);
      expect(await learning.outcome()).toHaveProperty('result');
      const reading = await start([step('a'), step('b', 'learner')]);
      expect(await reading.outcome()).toEqual({ result: 2 });
    },
  },
];
