import { type Guarantee, NO_CRASH, NO_EDIT, NO_PIVOT, step, undone } from './guarantee';

const except = NO_CRASH;

export const CRASHES: readonly Guarantee[] = [
  {
    name: 'Effect once after a crash',
    claim: 'The next worker repeats no completed step and no effect of `once`.',
    except,
    async scenario({ start, service, fault }) {
      service.reply('b receipt', 'hang');
      const run = await start([step('a'), step('b', 'payer')]);
      await service.received('b receipt');
      await fault();
      expect(await run.outcome()).toEqual({ result: 'paid' });
      expect(service.log).toEqual(['a act', 'b charge', 'b receipt', 'b receipt']);
    },
  },
  {
    name: 'Undo after a crash',
    claim: 'The next worker continues the undo and reports the original failure.',
    except,
    async scenario({ start, service, fault }) {
      service.reply('c act', 'refuse');
      service.reply('b undo', 'hang');
      const run = await start(['a', 'b', 'c'].map((id) => step(id, 'booker')));
      await service.received('b undo');
      await fault();
      expect(await run.outcome()).toEqual({ failed: 'Refused' });
      expect(service.log).toEqual(['a act', 'b act', 'c act', 'c undo', 'b undo', 'b undo', 'a undo']);
    },
  },
  {
    name: 'Requested undo after a crash',
    claim: 'The next worker continues the undo of a completed task, and repeats no finished compensation.',
    except,
    async scenario({ start, service, fault, path }) {
      service.reply('b undo', 'hang');
      const run = await start(['a', 'b', 'c'].map((id) => step(id, 'booker')));
      expect(await run.outcome()).toEqual({ result: ['a', 'b', 'c'] });
      const undo = await run.undo();
      const { idempotencyKey } = await service.received('b undo');
      await fault();
      expect(await undo.result()).toEqual(undone(path, 3));
      expect(service.log).toEqual(['a act', 'b act', 'c act', 'c undo', 'b undo', 'b undo', 'a undo']);
      expect(await service.received('b undo', 2)).toMatchObject({ idempotencyKey });
    },
  },
  {
    name: 'Edit after a crash',
    claim: 'The next worker finishes the undo of the replaced turn, and then starts the new turn.',
    except: NO_EDIT,
    async scenario({ start, service, fault }) {
      service.reply('friday undo', 'hang');
      const run = await start([step('friday', 'booker')]);
      expect(await run.outcome()).toEqual({ result: ['friday'] });
      const edited = await run.edit?.([step('monday', 'booker')], { undo: true });
      await service.received('friday undo');
      await fault();
      expect(await edited?.outcome()).toEqual({ result: ['monday'] });
      expect(service.log).toEqual(['friday act', 'friday undo', 'friday undo', 'monday act']);
    },
  },
  {
    name: 'Recorded call after a crash',
    claim: 'The next worker repeats only the call that was in progress.',
    except,
    async scenario({ start, service, fault }) {
      service.reply('b call 2', 'hang');
      const run = await start([step('a'), step('b', 'writer')]);
      await service.received('b call 2');
      await fault();
      expect(await run.outcome()).toEqual({ result: 'written' });
      expect(service.log).toEqual(['a act', 'b call 1', 'b tool', 'b call 2', 'b call 2']);
    },
  },
  {
    name: 'Deployment',
    claim: 'New instructions apply from the next call. Earlier calls and tools are not repeated.',
    except,
    async scenario({ start, service, fault }) {
      service.reply('b call 2', 'hang');
      const run = await start([step('a'), step('b', 'released')]);
      const before = await service.received('b call 2');
      await fault();
      expect(await run.outcome()).toEqual({ result: 'written' });
      expect(service.log).toEqual(['a act', 'b call 1', 'b tool', 'b call 2', 'b call 2']);
      expect((await service.received('b call 2', 2)).system).not.toBe(before.system);
    },
  },
  {
    name: 'Budget after a crash',
    claim: 'Earlier calls still count, including the call that was in progress.',
    except,
    async scenario({ start, service, fault }) {
      service.reply('b call 1', 'hang');
      const run = await start([step('a', 'writer'), step('b', 'writer')], { budget: { calls: 4 } });
      await service.received('b call 1');
      await fault();
      expect(await run.outcome()).toEqual({ stopped: 'BudgetReached' });
      expect(service.log).toEqual(['a call 1', 'a tool', 'a call 2', 'b call 1', 'b call 1', 'b tool']);
    },
  },
  {
    name: 'Attempts after a crash',
    claim: 'Earlier attempts still count, including the interrupted one.',
    except,
    async scenario({ start, service, fault }) {
      service.reply('b act', 'fail', 'hang', 'fail');
      const run = await start([step('a'), step('b')]);
      await service.received('b act', 2);
      await fault();
      expect(await run.outcome()).toEqual({ failed: 'Unavailable' });
      expect(service.log).toEqual(['a act', 'b act', 'b act', 'b act']);
    },
  },
  {
    name: 'Checkpoint after a crash',
    claim: 'The next worker continues from the last stored checkpoint.',
    except,
    async scenario({ start, service, fault }) {
      // A crash may lose the latest checkpoint. The failed attempt makes sure that it is stored.
      service.reply('b page 2', 'fail', 'hang');
      const run = await start([step('a'), step('b', 'importer')]);
      await service.received('b page 2', 2);
      await fault();
      expect(await run.outcome()).toEqual({ result: 'imported' });
      expect(service.log).toEqual(['a act', 'b page 1', 'b page 2', 'b page 2', 'b page 2', 'b page 3']);
    },
  },
  {
    name: 'Pivot after a crash',
    claim:
      "An interrupted effect of the pivot waits for a person. The person's `fail` undoes the earlier steps.",
    except: { ...except, ...NO_PIVOT },
    async scenario({ start, service, fault }) {
      service.reply('b charge', 'hang');
      const run = await start([step('a', 'booker'), step('b', 'payer', { kind: 'pivot' })]);
      await service.received('b charge');
      await fault();
      await run.parked('b');
      expect(service.log).toEqual(['a act', 'b charge']);
      await run.resolve('b', 'fail');
      expect(await run.outcome()).toEqual({ failed: 'OutcomeUnknown' });
      expect(service.log).toEqual(['a act', 'b charge', 'a undo']);
    },
  },
];
