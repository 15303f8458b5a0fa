// A model agent at a limit of its task answers with what it has. Nothing is undone if it tolerates that.
import type { AnyAgent } from '../../../src/activities/define-agent';
import type { Script } from '../../../src/testing/scripted-model';
import { calling, resultsIn } from './attempts';
import {
  NO_ROOM,
  effects,
  keepCalling,
  makeClerk,
  makeTeam,
  model,
  range,
  readResults,
  refund,
  run,
} from './refund-team';

test('the calls of an answer run as far as they fit, and the last call survives a retry', async () => {
  const script = keepCalling('refund', 30);
  const failOnce: Script = (request) =>
    model.calls.length === 2 ? { kind: 'error', status: 500 } : script(request);
  expect(await run(makeTeam([makeClerk()], 2), failOnce)).toEqual(['partly done']);
  expect(effects.refunded).toHaveLength(2);
  expect(readResults()).toEqual(['refunded', 'refunded', ...range(28).map(() => NO_ROOM)]);
  expect(model.calls.map(({ request }) => request.tools.length)).toEqual([1, 0, 0]);
});

describe('by default, a write that does not fit makes the task wait, and undoes nothing', () => {
  const strict = { tools: { refund: { ...refund, onFailure: 'fail' } }, check: undefined };
  const delegate = makeClerk({ ...strict, input: refund.input });
  const lead = { name: 'lead', instructions: 'Lead.', tools: {}, check: undefined };
  const script: Script = (request) => {
    if (!request.system.startsWith('Lead.')) return keepCalling('refund', 1)(request);
    return request.turn === 1 ? calling('clerk', { order: 0 }) : 'done';
  };

  test.each([
    ['in an agent', makeClerk(strict), 1],
    ['if `calls` requires it', makeClerk({ calls: { refund: 2 } }), 1],
    ['in a delegate', makeClerk({ ...lead, agents: [{ agent: delegate, trusted: true }] }), 2],
  ])('%s', async (_title, agent, room) => {
    await expect(run(makeTeam([agent], room), script)).rejects.toMatchObject({
      type: 'NeedsAttention',
      details: { failure: { type: 'TaskFull', message: expect.stringContaining('`schedule`') } },
    });
    expect(effects).toEqual({ refunded: [0], undone: 0 });
  });
});

test('a person is asked only about the calls that fit', async () => {
  const clerk = makeClerk({ tools: { refund: { ...refund, approval: true } } });
  // A third question would have no answer.
  const answers = { '1.approval': 'yes', '2.approval': 'yes' };
  await run(makeTeam([clerk], 2), keepCalling('refund', 3), { answers });
  expect(readResults()).toEqual(['refunded', 'refunded', NO_ROOM]);
});

test('parallel agents share the room', async () => {
  const clerk = makeClerk();
  expect(await run(makeTeam([clerk, clerk, clerk], 5), keepCalling('refund', 4))).toHaveLength(3);
  expect(effects.refunded).toHaveLength(5);
});

test('a delegate finishes, and then its caller', async () => {
  const lead = makeClerk({
    name: 'lead',
    instructions: 'Lead.',
    tools: {},
    agents: [{ agent: makeClerk({ input: refund.input }), trusted: true, onFailure: 'return' }],
  });
  await run(makeTeam([lead], 3), (request) =>
    keepCalling(request.system.startsWith('Lead.') ? 'clerk' : 'refund', 1)(request),
  );
  expect(effects.refunded).toEqual([0, 1]);
  expect(readResults()).toEqual([expect.stringContaining('partly done'), NO_ROOM]);
});

test('an agent answers itself if its handoff does not fit', async () => {
  const clerk = makeClerk({ tools: {}, handoffs: [makeClerk({ name: 'expert', input: refund.input })] });
  await run(makeTeam([clerk], 0), (request) => keepCalling(request.tools[0]?.name ?? '', 1)(request));
  expect(readResults()).toEqual([NO_ROOM]);
});

test('the bytes of the steps are a limit too', async () => {
  await run(makeTeam([makeClerk()], undefined, 102), keepCalling('refund', 10));
  expect(effects.refunded.length).toBeGreaterThan(0);
  expect(readResults().at(-1)).toEqual(NO_ROOM);
});

test('the deepest delegate cannot add a step, and keeps its tools', async () => {
  const { input } = refund;
  const top = range(5).reduce(
    (agent, level) =>
      makeClerk({
        name: `level-${level}`,
        tools: {},
        agents: [{ agent, trusted: true }],
        ...(level < 4 && { input }),
      }),
    makeClerk({ input }),
  );
  await run(makeTeam([top]), ({ turn, tools }) =>
    turn === 1 ? calling(tools[0]?.name ?? '', { order: 1 }) : 'done',
  );
  const request = model.calls.find((call) => call.request.turn === 2)?.request;
  expect(resultsIn(request)).toEqual([expect.stringContaining('no more levels of delegation')]);
  expect(request?.tools).toHaveLength(1);
  expect(effects.refunded).toEqual([]);
});

describe('handoffs', () => {
  const REFUSED = expect.stringContaining('no more levels of delegation');
  const lookup = {
    description: 'Reads',
    input: refund.input,
    effect: 'read',
    trusted: true,
    run: () => 'found',
  };

  /** Returns the first of some agents, each of which hands off to the next. */
  function makeRing(size: number, maxSteps?: number, index = 0): AnyAgent {
    const next = index === size - 1 ? 'specialist-0' : makeRing(size, maxSteps, index + 1);
    return makeClerk({ name: `specialist-${index}`, tools: { refund, lookup }, handoffs: [next], maxSteps });
  }

  /** Each agent calls the tool `work`, if there is one, and hands off. It answers after a refusal or the last handoff. */
  function passOn(handoffs: number, work?: string): Script {
    let made = 0;
    let hasWorked = false;
    return ({ tools, messages }) => {
      if (messages.at(-1)?.text.includes('did not run')) return 'refused';
      hasWorked = !hasWorked;
      if (work !== undefined && hasWorked) return calling(work, { order: made });
      if (made === handoffs) return 'done';
      made += 1;
      return calling(tools.find(({ name }) => name.startsWith('transfer'))?.name ?? '', {});
    };
  }

  test('the agent after 25 handoffs still has its tool steps', async () => {
    expect(await run(makeTeam([makeRing(2)]), passOn(25, 'refund'))).toEqual(['done']);
    expect(effects.refunded).toEqual(range(26));
  });

  test('the 26th handoff fails the task with its cause, and the work is undone', async () => {
    const failures: string[] = [];
    const result = run(makeTeam([makeRing(2)]), passOn(26, 'refund'), {
      onEvent: (event) => void (event.type === 'stepFailed' && failures.push(event.failure.message)),
    });
    await expect(result).rejects.toThrow('did not finish within 25 handoffs');
    expect(failures.at(-1)).toContain('did not finish within 25 handoffs');
    expect([effects.refunded.length, effects.undone]).toEqual([26, 26]);
  });

  test.each([
    [27, 27],
    [2000, 100],
  ])(
    '`maxSteps` of %i allows %i handoffs',
    async (maxSteps, limit) => {
      const result = run(makeTeam([makeRing(2, maxSteps)]), passOn(limit + 1, 'refund'));
      await expect(result).rejects.toThrow(`did not finish within ${limit} handoffs`);
      expect([effects.refunded.length, effects.undone]).toEqual([limit + 1, limit + 1]);
    },
    120_000,
  );

  test('a circle is also refused after the 25th handoff', async () => {
    const working = passOn(100, 'refund');
    const idle = passOn(100);
    const script: Script = (request) => (effects.refunded.length < 26 ? working(request) : idle(request));
    expect(await run(makeTeam([makeRing(2, 100)]), script)).toEqual(['refused']);
  });

  test.each([2, 3])('%i agents that only pass a message on must answer after five handoffs', async (size) => {
    expect(await run(makeTeam([makeRing(size)]), passOn(25))).toEqual(['refused']);
    expect([model.calls.length, readResults().at(-1)]).toEqual([7, REFUSED]);
  });

  test.each([
    ['a read between them', 2, 'lookup'],
    ['new receivers', 7, undefined],
  ])('seven handoffs with %s are no circle', async (_title, size, work) => {
    expect(await run(makeTeam([makeRing(size)]), passOn(7, work))).toEqual(['done']);
  });
});
