import { type Guarantee, step } from './guarantee';

const except = { call: '`callTask` warns and calls no hooks. `TestCadre` calls them.' };

export const HOOKS: readonly Guarantee[] = [
  {
    name: 'Hooks',
    claim:
      '`onQuestion` and `onEnd` are called once. A hook that fails is retried with the same key, and the task continues.',
    except,
    config: { hooks: true },
    async scenario({ start, service, cell }) {
      service.reply('completed hook', 'fail');
      const options = { context: { user: { id: cell } }, answers: { c: 'Oslo' } };
      const run = await start([step('a'), step('b'), step('c', 'asker')], options);
      expect(await run.outcome()).toEqual({ result: 'Oslo' });
      await service.received('c question hook');
      const [first, second] = await Promise.all(
        [1, 2].map((count) => service.received('completed hook', count)),
      );
      expect(first?.idempotencyKey).toEqual(expect.any(String));
      expect(second).toEqual(first);
      expect(service.log.filter((name) => /^(c question|completed) hook/.test(name))).toHaveLength(3);
    },
  },
  {
    name: 'Hook after a cancellation',
    claim: 'A cancelled task calls `onEnd`.',
    except,
    config: { hooks: true },
    async scenario({ start, service, cell }) {
      service.reply('c act', 'hang');
      const run = await start([step('a'), step('b'), step('c')], { context: { user: { id: cell } } });
      await service.received('c act');
      await run.cancel();
      expect(await run.outcome()).toEqual({ stopped: 'Cancelled' });
      await service.received('cancelled hook');
    },
  },
];
