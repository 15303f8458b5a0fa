import { type Guarantee, NO_PIVOT, NO_UNDO, step, undone } from './guarantee';

export const REQUESTED_UNDO: readonly Guarantee[] = [
  {
    name: 'Requested undo',
    claim: 'A completed task is undone in reverse order. Repeated requests undo it once.',
    except: NO_UNDO,
    async scenario({ start, service, path }) {
      const run = await start([step('a', 'booker'), step('b', 'reserver'), step('c'), step('d', 'booker')]);
      expect(await run.outcome()).toEqual({ result: ['written', 'c', 'd'] });
      const before = service.log.length;
      const undo = async (): Promise<unknown> => (await run.undo()).result();
      // Two requests arrive together, and a third one after the end.
      const results = [...(await Promise.all([undo(), undo()])), await undo()];
      for (const result of results) expect(result).toEqual(undone(path, 3));
      expect(service.log.slice(before)).toEqual(['d undo', 'b undo', 'a undo']);
    },
  },
  {
    name: 'Failed requested undo',
    claim: "If a compensation runs out of attempts, the undo waits. A person's `retry` continues it.",
    except: NO_UNDO,
    async scenario({ start, service, path }) {
      service.reply('b undo', 'fail', 'fail', 'fail');
      const run = await start([step('a', 'booker'), step('b', 'booker')]);
      expect(await run.outcome()).toEqual({ result: ['a', 'b'] });
      const undo = await run.undo();
      await undo.parked('b');
      expect(service.log).toEqual(['a act', 'b act', 'b undo', 'b undo', 'b undo']);
      await undo.resolve('b', 'retry');
      expect(await undo.result()).toEqual(undone(path, 2));
      expect(service.log.slice(5)).toEqual(['b undo', 'a undo']);
    },
  },
  {
    name: 'Refused undo',
    claim: 'The undo of a task that has passed its pivot is refused. Nothing is undone.',
    except: { ...NO_UNDO, ...NO_PIVOT },
    async scenario({ start, service }) {
      const run = await start([step('a', 'booker'), step('b', 'plain', { kind: 'pivot' })]);
      expect(await run.outcome()).toEqual({ result: ['a', 'b'] });
      await expect(run.undo()).rejects.toMatchObject({
        type: 'UndoRefused',
        message: expect.stringContaining('pivot'),
      });
      expect(service.log).toEqual(['a act', 'b act']);
    },
  },
];
