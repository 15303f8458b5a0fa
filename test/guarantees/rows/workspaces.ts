/** Each command appends to a file, so a change that is lost or doubled shows in the result. */
import type { Outcome } from '../paths/path';
import { type Guarantee, NO_CRASH, NO_RESUME, type ScenarioContext, step } from './guarantee';

/** The folder `team/repo`. */
const UPLOADED = { 'log.txt': 'start\n' };
const FINISHED: Outcome = { result: { 'log.txt': 'start\none\ntwo\nthree\n', 'new.txt': 'new\n' } };
const CALLS = ['b call 1', 'b call 2', 'b call 3'];

/** Lets the model run two commands. With `pauses`, the second one pauses between its changes. */
function setCommands({ service, sandboxes }: ScenarioContext, { pauses = false } = {}): void {
  service.commands = [
    `${sandboxes.mark}; echo one >> log.txt; echo new >> new.txt`,
    `echo two >> log.txt; ${pauses ? sandboxes.pause : 'true'}; echo three >> log.txt; cat log.txt`,
  ];
}

function codingSteps(coder = 'coder'): ReturnType<typeof step>[] {
  return [step('a', 'uploader'), step('b', coder), step('c', 'inspector')];
}

/** Lets the fault happen in the middle of the second command. */
export const continuesCommand: Guarantee['scenario'] = async (context) => {
  const { start, service, sandboxes, fault } = context;
  setCommands(context, { pauses: true });
  const run = await start(codingSteps());
  await sandboxes.paused();
  await fault();
  const resume = await sandboxes.paused();
  resume();
  expect(await run.outcome()).toEqual(FINISHED);
  expect(service.log).toEqual(CALLS);
  expect((await service.received('b call 3')).toolResult).toContain('start\none\ntwo\nthree\n');
};

export const WORKSPACES: readonly Guarantee[] = [
  {
    name: 'Workspace after a failure',
    claim:
      'If a later step fails, the input version is unchanged, no sandbox is left, and bookings are undone.',
    async scenario(context) {
      const { start, service, sandboxes } = context;
      setCommands(context);
      service.reply('d act', 'refuse');
      const run = await start([step('a', 'lender'), step('b', 'coder'), step('c', 'booker'), step('d')]);
      expect(await run.outcome()).toEqual({ failed: 'Refused' });
      expect(service.log).toEqual([...CALLS, 'c act', 'd act', 'c undo', 'a undo']);
      expect((await service.received('b call 3')).toolResult).toContain('start\none\ntwo\nthree\n');
      expect((await service.received('a undo')).files).toEqual(UPLOADED);
      await sandboxes.removed();
    },
  },
  {
    name: 'Workspace after a cancellation',
    claim:
      'The command is stopped. The input version is unchanged, no sandbox is left, and bookings are undone.',
    async scenario(context) {
      const { start, service, sandboxes } = context;
      setCommands(context, { pauses: true });
      const run = await start([step('hotel', 'booker'), step('a', 'lender'), step('b', 'coder')]);
      await sandboxes.paused();
      await run.cancel();
      expect(await run.outcome()).toEqual({ stopped: 'Cancelled' });
      expect(service.log).toEqual(['hotel act', 'b call 1', 'b call 2', 'a undo', 'hotel undo']);
      expect((await service.received('a undo')).files).toEqual(UPLOADED);
      await sandboxes.removed();
    },
  },
  {
    name: 'Workspace at a budget',
    claim: 'If a budget is reached, no sandbox is left. A larger budget continues with the same files.',
    except: NO_RESUME,
    async scenario(context) {
      const { start, service, sandboxes } = context;
      setCommands(context);
      const run = await start(codingSteps(), { budget: { calls: 1 } });
      expect(await run.outcome()).toEqual({ stopped: 'BudgetReached' });
      expect(service.log).toEqual(['b call 1']);
      await sandboxes.removed();
      expect(await (await run.resume({ calls: 3 })).outcome()).toEqual(FINISHED);
      expect(service.log).toEqual(CALLS);
    },
  },
];

export const WORKSPACE_CRASHES: readonly Guarantee[] = [
  {
    name: 'Workspace after a crash',
    claim: 'The next worker has the files that the model last saw. An interrupted command changes them once.',
    except: NO_CRASH,
    scenario: continuesCommand,
  },
  {
    name: 'Workspace after a deployment',
    claim: 'An agent with new instructions continues with the same files. No command is repeated.',
    except: NO_CRASH,
    async scenario(context) {
      const { start, service, fault } = context;
      setCommands(context);
      service.reply('b call 2', 'hang');
      const run = await start(codingSteps('released-coder'));
      const before = await service.received('b call 2');
      await fault();
      expect(await run.outcome()).toEqual(FINISHED);
      expect(service.log).toEqual(['b call 1', 'b call 2', 'b call 2', 'b call 3']);
      expect((await service.received('b call 2', 2)).system).not.toBe(before.system);
    },
  },
];
