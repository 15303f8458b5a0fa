/** Undos that take back saved knowledge. A collector adds 2 to the team's counter, and an assistant adds 2 and a fact for the user. */
import { type Guarantee, NO_CRASH, NO_EDIT, NO_UNDO, type ScenarioContext, step } from './guarantee';
import { NO_MAP, map } from './maps';
import { asUser, expectMemory } from './memory';
import { expectSaved } from './sharing';

const STEPS = [step('a', 'collector'), step('b', 'assistant')];

async function expectNothingSaved(context: ScenarioContext): Promise<void> {
  if (context.path !== 'call') await expectMemory(context, []);
  await expectSaved(context, 0);
}

export const UNDONE_SAVES: readonly Guarantee[] = [
  {
    name: 'Undo of saves',
    claim:
      "The undo of a completed task takes back its knowledge and its user's facts. Repeated requests count once.",
    except: NO_UNDO,
    async scenario(context) {
      const run = await context.start(STEPS, asUser(context.cell));
      expect(await run.outcome()).toEqual({ result: 'written' });
      await expectMemory(context, ['b']);
      for (const _request of [1, 2])
        expect(await (await run.undo()).result()).toEqual({ undone: 0, skipped: 0 });
      await expectNothingSaved(context);
    },
  },
  {
    name: 'Saves of an edited turn',
    claim: 'An edit with undo takes back the facts of the replaced turn. An edit without undo keeps them.',
    except: NO_EDIT,
    async scenario(context) {
      const steps = (id: string) => [step('first'), step(id, 'assistant')];
      const run = await context.start(steps('a'), asUser(context.cell));
      await run.outcome();
      const edited = await run.edit?.(steps('b'), { undo: true });
      await edited?.outcome();
      await expectMemory(context, ['b']);
      await (await edited?.edit?.(steps('c'), { undo: false }))?.outcome();
      await expectMemory(context, ['b', 'c']);
    },
  },
  {
    name: 'Saves of a map',
    claim:
      'The steps after a map see the saves of its rows. If the task then fails, these saves are taken back.',
    except: NO_MAP,
    async scenario(context) {
      const { start, service, cell } = context;
      service.reply('last call 3', 'refuse');
      const run = await start(
        [map(STEPS, [step('c', 'collector')]), step('last', 'collector')],
        asUser(cell),
      );
      expect(await run.outcome()).toHaveProperty('failed');
      expect(service.counts.slice(-2)).toEqual(['last saw 4', 'last saw 5']);
      await expectNothingSaved(context);
    },
  },
  {
    name: 'Saves of a cancelled map',
    claim: 'A cancellation takes back the saves of the completed rows.',
    except: NO_MAP,
    async scenario(context) {
      const { start, service, cell } = context;
      service.reply('c act', 'hang');
      const run = await start([step('first'), map(STEPS, [step('c')])], asUser(cell));
      await service.received('c act');
      await run.cancel();
      expect(await run.outcome()).toEqual({ stopped: 'Cancelled' });
      await expectNothingSaved(context);
    },
  },
  {
    name: 'Saves of other agents',
    claim: 'A step sees what a task that has just ended has saved with another agent.',
    async scenario(context) {
      for (const [round, agent] of ['collector', 'released-collector', 'collector'].entries()) {
        expect(await (await context.start([step('first'), step('a', agent)])).outcome()).toHaveProperty(
          'result',
        );
        expect(context.service.counts.at(-2)).toBe(`a saw ${2 * round}`);
      }
    },
  },
];

export const UNDONE_SAVES_CRASHES: readonly Guarantee[] = [
  {
    name: 'Undo of saves after a crash',
    claim: 'The next worker continues the undo, and takes back each change once.',
    except: NO_CRASH,
    async scenario(context) {
      const { start, service, fault, cell } = context;
      service.reply('c undo', 'hang');
      const run = await start([...STEPS, step('c', 'booker')], asUser(cell));
      expect(await run.outcome()).toHaveProperty('result');
      const undo = await run.undo();
      await service.received('c undo');
      await fault();
      await undo.result();
      await expectNothingSaved(context);
    },
  },
];
