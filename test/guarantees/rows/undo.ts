import type { PathId } from '../paths';
import { type Guarantee, NO_PIVOT, exceptAllBut, step } from './guarantee';

export const UNDO: readonly Guarantee[] = [
  {
    name: 'Undo',
    claim: 'After a failure, the failed step and the steps before it are undone in reverse order.',
    async scenario({ start, service }) {
      service.reply('c act', 'refuse');
      const run = await start(['a', 'b', 'c', 'd'].map((id) => step(id, 'booker')));
      expect(await run.outcome()).toEqual({ failed: 'Refused' });
      expect(service.log).toEqual(['a act', 'b act', 'c act', 'c undo', 'b undo', 'a undo']);
    },
  },
  {
    name: 'Failed delegate',
    claim:
      'If a delegate of a model agent fails, it and its siblings are undone. No model call is paid twice.',
    async scenario({ start, service }) {
      service.reply('car act', 'refuse');
      const run = await start([step('a', 'booker'), step('b', 'supervisor'), step('c')]);
      expect(await run.outcome()).toEqual({ failed: 'Refused' });
      // The flight and the hotel run in parallel.
      expect(service.log.join(', ').replaceAll(/hotel (\w+), flight \1/g, 'flight $1, hotel $1')).toBe(
        'a act, b call 1, flight act, hotel act, b call 2, car act, car undo, flight undo, hotel undo, a undo',
      );
      expect(await run.cost()).toMatchObject(service.billed);
    },
  },
  {
    name: 'Undo of a tool',
    claim: 'A tool with `compensate` is undone with the steps, in reverse order.',
    async scenario({ start, service }) {
      service.reply('c act', 'refuse');
      const run = await start([step('a', 'booker'), step('b', 'reserver'), step('c')]);
      expect(await run.outcome()).toEqual({ failed: 'Refused' });
      expect(service.log).toEqual(['a act', 'b call 1', 'b tool', 'b call 2', 'c act', 'b undo', 'a undo']);
    },
  },
  {
    name: 'Cancel',
    claim: 'A cancellation aborts the running step, and undoes it and the steps before it.',
    async scenario({ start, service }) {
      service.reply('b act', 'hang');
      const run = await start(['a', 'b', 'c'].map((id) => step(id, 'booker')));
      await service.received('b act');
      await run.cancel();
      expect(await run.outcome()).toEqual({ stopped: 'Cancelled' });
      expect(service.log).toEqual(['a act', 'b act', 'b undo', 'a undo']);
      await service.aborted();
    },
  },
  {
    name: 'Failed undo',
    claim: 'If a compensation runs out of attempts, a person must decide before earlier steps are undone.',
    async scenario({ start, service }) {
      service.reply('c act', 'refuse');
      service.reply('b undo', 'fail', 'fail', 'fail');
      const run = await start([step('a', 'booker'), step('b', 'booker'), step('c')]);
      await run.parked('b');
      expect(service.log).toEqual(['a act', 'b act', 'c act', 'b undo', 'b undo', 'b undo']);
    },
  },
  {
    name: 'Pivot',
    claim: 'A failure after the pivot undoes nothing. A person must decide.',
    except: NO_PIVOT,
    async scenario({ start, service }) {
      service.reply('c act', 'refuse');
      const run = await start([
        step('a', 'booker'),
        step('b', 'plain', { kind: 'pivot' }),
        step('c', 'plain', { kind: 'retryable' }),
      ]);
      await run.parked('c');
      expect(service.log).toEqual(['a act', 'b act', 'c act']);
    },
  },
  {
    name: 'Uncertain pivot',
    claim: 'If the effect of the pivot is unknown, nothing is repeated or undone. A person must decide.',
    except: NO_PIVOT,
    async scenario({ start, service }) {
      service.reply('b charge', 'fail');
      const run = await start([step('a', 'booker'), step('b', 'payer', { kind: 'pivot' })]);
      await run.parked('b');
      expect(service.log).toEqual(['a act', 'b charge']);
    },
  },
  {
    name: 'Refused pivot',
    claim: 'A pivot never starts on a path that cannot have one. The steps before it are undone.',
    except: exceptAllBut(Object.keys(NO_PIVOT) as PathId[], 'This path can have a pivot.'),
    async scenario({ start, service }) {
      const run = await start([step('a', 'booker'), step('b', 'plain', { kind: 'pivot' })]);
      expect(await run.outcome()).toEqual({ failed: 'CallInvalid' });
      expect(service.log).toEqual(['a act', 'a undo']);
    },
  },
  {
    name: 'Undone knowledge',
    claim: 'An undone step adds nothing to the knowledge.',
    async scenario({ start, service }) {
      service.reply('c act', 'refuse');
      const learning = await start([step('a', 'learner'), step('b', 'learner'), step('c')]);
      expect(await learning.outcome()).toEqual({ failed: 'Refused' });
      const reading = await start([step('a'), step('b', 'learner')]);
      expect(await reading.outcome()).toEqual({ result: 0 });
    },
  },
];
