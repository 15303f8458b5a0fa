// The options `calls` and `check`, in a team with the default settings of `defineTeam`.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { anthropic } from '@ai-sdk/anthropic';
import { ToolLoopAgent, hasToolCall, stepCountIs, tool } from 'ai';
import { z } from 'zod';
import type { AnyAgent } from '../../../src/activities/define-agent';
import { defineTeam } from '../../../src/activities/team/define-team';
import { modelAgent } from '../../../src/models/model-agent';
import { FileArtifactStore } from '../../../src/storage/artifact-store';
import { callAgent } from '../../../src/testing/call-agent';
import { callTask } from '../../../src/testing/call-task';
import { crashTest } from '../../../src/testing/crash-test/crash-test';
import { TemporaryFolder } from '../../support/temporary-folder';
import { EARLY, type Move, begun, makeAgent, makeTask, resetWorld, standing, useMoves, visa } from './travel';
import { openai } from '@ai-sdk/openai';
import { closeMcpServers } from '../../../src/models/mcp/mcp-connections';

const model = useMoves();
const folder = TemporaryFolder.ofEachTest();
afterEach(() => closeMcpServers());

const DOWN: Move = { kind: 'error', status: 503 };
const SILENCE: Move = { kind: 'answer', text: '' };
const times = (length: number, move: Move): Move[] => Array.from({ length }, () => move);
const lead = (calls: unknown, more: object = {}) => makeAgent('lead', { calls, ...more });

/** Returns the result, or the message of the failure. */
function play(first: AnyAgent, moves: Record<string, Move[]>, ...others: AnyAgent[]): Promise<unknown> {
  model.script(moves);
  const config = defineTeam({ agents: [first, ...others], tasks: [makeTask(first)] });
  return callTask('run-lead', {}, { config, full: true }).catch((error: Error) => error.message);
}

function attempt(agent: AnyAgent, number: number, moves: Move[]) {
  model.script({ lead: moves });
  return callAgent(agent, 'Go.', { artifacts: new FileArtifactStore(folder.path), attempt: number });
}

function wrap(settings: object, more: object = {}) {
  const plain = tool({ inputSchema: z.object({}), execute: () => 'ok' });
  const agent = new ToolLoopAgent({
    model: 'openai/gpt-6-luna',
    instructions: 'lead',
    tools: { book: plain, end: plain },
    ...settings,
  });
  const rights = { book: { trusted: true }, end: { trusted: true } };
  return modelAgent({ name: 'lead', description: 'Leads', agent, rights, ...more });
}

describe('the definition', () => {
  test.each([
    [{ hotle: 1 }, /names of its tools and delegates \(search, .*hotel, visa\), got "hotle"/],
    [{ mail: -1 }, /`calls.mail` .* a whole number of 0 or more/],
    [{ mail: { min: 2, max: 1 } }, /`calls.mail.max` .* 2 or more, got 1/],
    [{ mail: { maximum: 1 } }, /only min, max, got `maximum`/],
    [{ mail: {} }, /a range with `min` or `max`/],
    [new Map([['mail', 1]]), /`calls` .* an object such as/],
  ])('refuses the rule %j', (calls, message) => {
    expect(() => lead(calls)).toThrow(message);
  });

  test("refuses a maximum for a provider's tool", () => {
    const tools = { web: anthropic.tools.webSearch_20250305() };
    expect(() => lead({ web: 1 }, { tools })).toThrow('the provider runs this tool');
    expect(() => lead({ web: { min: 1 } }, { tools })).not.toThrow();
  });

  test('refuses a rule for a hosted MCP server', () => {
    const tools = {
      tracker: openai.tools.mcp({ serverLabel: 'tracker', serverUrl: 'https://tracker.test' }),
    };
    expect(() => lead({ tracker: { min: 1 } }, { tools })).toThrow('hosted MCP server');
  });

  test('reaches the model', async () => {
    await play(lead({ mail: 1, search: { max: 9 }, seat: { min: 1, max: 2 } }), { lead: ['mail seat'] });
    expect(model.requests()[0]?.system).toContain('mail exactly 1, search at most 9, seat 1 to 2.');
  });
});

describe('max', () => {
  test.each(['mail', 'seat', 'hotel'])('stops parallel and later calls of %s', async (name) => {
    expect(
      await play(lead({ [name]: { max: 2 } }), { lead: [name, `${name}:Bern ${name}:Oslo`, name] }),
    ).toBe('Done.');
    expect(begun()).toEqual([name, name]);
    expect(model.read()).toContain(
      `The call of ${name} did not run, because its limit of 2 calls is reached.`,
    );
  });

  test.each(['mail', 'visa'])('counts a failed call of %s, which may have had an effect', async (name) => {
    const agents = [{ agent: visa, onFailure: 'return' }];
    await play(lead({ [name]: { max: 1 } }, { agents }), { lead: [`${name}:lost`, name] });
    expect(begun()).toEqual([name]);
  });

  test.each(['seat', 'hotel'])('frees the place of a failed call of %s, which is undone', async (name) => {
    expect(await play(lead({ [name]: 1 }), { lead: [`${name}:lost`, name, name] })).toBe('Done.');
    expect([begun(), standing()]).toEqual([[name, name], [name]]);
  });

  test.each(['mail:invalid', 'hotel:invalid', 'search:lost'])(
    'does not count %s, which had no effect',
    async (move) => {
      expect(await play(lead({ mail: 1, hotel: 1, search: 1 }), { lead: [move, 'mail hotel search'] })).toBe(
        'Done.',
      );
      expect(standing()).toEqual(['hotel', 'mail']);
    },
  );

  test('counts the calls from before the deployment that added it', async () => {
    await expect(attempt(lead(undefined), 1, ['mail', DOWN])).rejects.toMatchObject({
      type: 'ModelUnavailable',
    });
    await attempt(lead({ mail: 1 }), 2, ['mail:Oslo']);
    expect(begun()).toEqual(['mail']);
  });

  test('and min hold after a crash at any point', async () => {
    model.script({ lead: ['mail mail:Oslo', EARLY, 'hotel hotel mail'] }, { byTurn: true });
    const agent = lead({ mail: 1, hotel: 1 });
    const { passed } = await crashTest(
      'run-lead',
      {},
      {
        config: defineTeam({ agents: [agent], tasks: [makeTask(agent)] }),
        reset: resetWorld,
        check: ({ outcome }) => {
          expect(begun()).toEqual([...new Set(begun())]);
          expect(outcome === 'completed' ? ['hotel,mail'] : ['', 'mail']).toContain(standing().join());
        },
      },
    );
    expect(passed).toBeGreaterThan(10);
  });
});

describe('min', () => {
  test('sends early answers back for as long as the model makes progress', async () => {
    const moves = [EARLY, EARLY, 'seat', EARLY, SILENCE, 'hotel'];
    expect(await play(lead({ seat: 1, hotel: 1 }), { lead: moves })).toBe('Done.');
    expect(standing()).toEqual(['hotel', 'seat']);
    expect(model.read()).toContain('required calls are missing: hotel (1 more call)');
  });

  test.each<[string, Move[], object, number]>([
    ['made no progress after two reminders', [EARLY, 'search', EARLY, 'search'], {}, 6],
    ['made no progress after two reminders', times(3, SILENCE), {}, 4],
    ['stopped at its step limit', ['search'], { maxSteps: 3 }, 2],
    ['has too few steps left', [], { maxSteps: 3 }, 2],
    ['stopped because it repeated the same calls', times(9, 'seat'), {}, 6],
  ])('fails and undoes the step: %s', async (reason, moves, more, requests) => {
    const result = await play(lead({ seat: 1, hotel: 1 }, more), { lead: ['seat', ...moves] });
    expect(result).toContain(reason);
    expect(result).toContain('Completed calls: seat 1 of exactly 1, hotel 0 of exactly 1');
    expect(standing()).toEqual([]);
    expect(model.requests()).toHaveLength(requests);
  });

  test('fails at once if a failed write keeps the last place', async () => {
    const result = await play(lead({ seat: 1, mail: 1 }), { lead: ['seat', 'mail:lost'] });
    expect(result).toContain('The reply was lost. Completed calls: seat 1 of exactly 1, mail 0 of exactly 1');
    expect([standing(), model.requests().length]).toEqual([['mail'], 2]);
  });

  test('fails at stopWhen', async () => {
    const agent = wrap({ stopWhen: hasToolCall('end') }, { calls: { book: 1 } });
    expect(await play(agent, { lead: ['end'] })).toContain(
      'was stopped by `stopWhen`: required calls are missing',
    );
  });

  test('asks for no call that the step count leaves no answer after', async () => {
    expect(
      await play(wrap({ stopWhen: stepCountIs(2) }, { calls: { book: 1 } }), { lead: [EARLY, 'book'] }),
    ).toContain('`stopWhen`');
    expect(model.requests()).toHaveLength(1);
  });

  test('reminds a silent model at the end of its request', async () => {
    await play(lead({ seat: 1 }), { lead: ['search', SILENCE, 'seat'] });
    expect(model.requests()[2]?.messages.at(-1)?.text).toContain('required calls are missing');
  });

  test('allows another call of a delegate that was cut off before any write', async () => {
    const agents = [makeAgent('clerk', { maxSteps: 3 })];
    const moves = { lead: ['clerk', 'clerk'], clerk: ['search', 'search', EARLY, 'seat'] };
    expect([await play(lead({ clerk: 1 }, { agents }), moves), standing()]).toEqual(['Done.', ['seat']]);
  });

  test('fails before any request if prepare has removed the tool', async () => {
    const agent = lead({ mail: 1 }, { prepare: () => ({ activeTools: ['search'] }) });
    expect(await play(agent, {})).toContain('not among the active tools');
    expect(model.requests()).toEqual([]);
  });

  test('allows more equal calls than the loop guard', async () => {
    expect(await play(lead({ mail: 7 }), { lead: times(7, 'mail') })).toBe('Done.');
  });

  test.each(['clerk', 'desk'])('does not count the delegate %s if its answer was cut off', async (name) => {
    const clerk = makeAgent('clerk', { maxSteps: 2 });
    const agents = [clerk, makeAgent('desk', { handoffs: [clerk] })];
    const moves = { lead: [name], desk: ['transfer_to_clerk'], clerk: ['seat'] };
    expect(await play(lead({ [name]: { min: 1 } }, { agents }), moves)).toContain(`${name} 0 of at least 1`);
    expect([begun(), standing()]).toEqual([['seat'], []]);
  });
});

test('a rule covers the tools of an MCP server, whose names are checked when the step starts', async () => {
  const args = [join(__dirname, '../mcp/server.js'), folder.path, 'Reads'];
  const mcp = { files: { command: process.execPath, args, tools: 'all' } };
  expect(
    await play(lead({ files_write_file: 1 }, { mcp }), {
      lead: [EARLY, 'files_write_file files_write_file'],
    }),
  ).toBe('Done.');
  expect(readFileSync(join(folder.path, 'seen'), 'utf8').match(/wrote/g)).toHaveLength(1);
  expect(await play(lead({ files_nope: 1 }, { mcp }), {})).toContain('got "files_nope"');
});

describe('a handoff', () => {
  const desk = makeAgent('desk', { handoffs: ['lead'] });

  test('does not start before min is met', async () => {
    const result = await play(lead({ seat: 1 }, { handoffs: [desk] }), {
      lead: ['transfer_to_desk'],
      desk: ['mail'],
    });
    expect([result, begun()]).toEqual([expect.stringContaining('seat 0 of exactly 1'), []]);
    expect(model.read()).toContain('these calls must complete before it: seat');
  });

  test('that returns keeps the counts', async () => {
    const moves = {
      lead: ['seat', 'transfer_to_desk', 'transfer_to_desk', 'seat'],
      desk: times(2, 'transfer_to_lead'),
    };
    expect(await play(lead({ seat: 1 }, { handoffs: [desk] }), moves)).toBe('Done.');
    expect(begun()).toEqual(['seat']);
  });
});

describe('a replacement', () => {
  const skills = ['travel'];
  const backup = makeAgent('backup', { skills });

  test('inherits the rule, and must repeat the work that is undone', async () => {
    const moves = { lead: ['seat hotel', 'crash'], backup: [EARLY, 'seat hotel hotel'] };
    expect(await play(lead({ seat: 1, hotel: 1 }, { skills }), moves, backup)).toBe('Done.');
    expect(standing()).toEqual(['hotel', 'seat']);
  });

  test.each(['mail', 'visa'])('counts the call of %s that stays', async (name) => {
    const moves = { lead: [name, 'crash'], backup: [`${name}:Oslo`] };
    expect(await play(lead({ [name]: 1 }, { skills }), moves, backup)).toBe('Done.');
    expect(begun()).toEqual([name]);
  });

  test.each(['mail', 'visa'])('gets the result of the same call of %s, which counts once', async (name) => {
    const check = jest.fn(() => undefined);
    const moves = { lead: [name, 'crash'], backup: [`${name} ${name}`, 'seat'] };
    expect(await play(lead({ [name]: 1 }, { skills }), moves, makeAgent('backup', { skills, check }))).toBe(
      'Done.',
    );
    expect(model.read()).toContain(`${name} confirmed`);
    expect(begun()).toEqual([name, 'seat'].toSorted());
    expect(check.mock.calls).toMatchObject([['Done.', { calls: { [name]: 1 } }]]);
  });

  test('keeps its lower max', async () => {
    await play(
      lead({ mail: { min: 1 } }, { skills }),
      { backup: ['mail', 'mail:Oslo'] },
      makeAgent('backup', { skills, calls: { mail: 1 } }),
    );
    expect(begun()).toEqual(['mail']);
  });

  test('does not avoid the check', async () => {
    expect(await play(lead(undefined, { skills, check: () => 'No bed' }), {}, backup)).toMatch(
      /backup.*No bed/,
    );
  });

  test('keeps its own rule for other names', async () => {
    const other = makeAgent('backup', { skills, agents: [], calls: { mail: 1 } });
    expect(await play(lead({ hotel: 1 }, { skills }), { backup: [EARLY, 'mail'] }, other)).toBe('Done.');
    expect(standing()).toEqual(['mail']);
  });
});

describe('check', () => {
  test('gets the output and the counts, and its problem goes back to a model that keeps its tools', async () => {
    const check = jest.fn((_output, { calls }) => (calls.hotel ? undefined : 'Book a bed.'));
    expect(await play(lead(undefined, { check }), { lead: [EARLY, EARLY, 'hotel'] })).toBe('Done.');
    expect(model.read()).toContain('Your last answer was not used: Book a bed. Correct this');
    expect(check).toHaveBeenCalledTimes(3);
    expect(check.mock.lastCall).toMatchObject([
      'Done.',
      { calls: { hotel: 1, mail: 0 }, cutOff: false, input: 'Go.' },
    ]);
  });

  test('fails and undoes a step that was cut off', async () => {
    const check = jest.fn((_output, { cutOff }) => (cutOff ? 'It is unfinished' : undefined));
    expect(await play(lead(undefined, { check, maxSteps: 2 }), { lead: ['seat'] })).toContain(
      'It is unfinished',
    );
    expect([begun(), standing()]).toEqual([['seat'], []]);
  });

  test('is not asked again in a retry', async () => {
    const check = jest.fn().mockReturnValueOnce(undefined).mockReturnValue('Wrong');
    await attempt(lead(undefined, { check }), 1, []);
    expect((await attempt(lead(undefined, { check }), 2, [])).output).toBe('Done.');
    expect(check).toHaveBeenCalledTimes(1);
  });

  test('must not return a boolean', async () => {
    expect(await play(lead(undefined, { check: () => false }), {})).toContain('or undefined, got false');
  });
});

describe('a missed toolChoice', () => {
  const toolChoice = { type: 'tool', toolName: 'book' };
  const prepareStep = ({ stepNumber }: { stepNumber: number }) => (stepNumber === 0 ? { toolChoice } : {});

  test('does not ask for a completed write again and again', async () => {
    expect(await play(wrap({ toolChoice }), { lead: ['book', EARLY, 'book'] })).toContain('in every step');
    expect(model.requests()).toHaveLength(2);
  });

  test('goes back to the model', async () => {
    expect(await play(wrap({ prepareStep }), { lead: [EARLY, 'end', 'book'] })).toBe('Done.');
    expect(model.read()).toContain('a call of book was required');
  });

  test.each([
    [20, 3],
    [2, 1],
  ])('fails without a retry, with maxSteps %d after %d requests', async (maxSteps, requests) => {
    await expect(attempt(wrap({ prepareStep }, { maxSteps }), 1, [])).rejects.toMatchObject({
      type: 'WorkIncomplete',
    });
    expect(model.requests()).toHaveLength(requests);
  });
});

test('a caller reads that no write began, unless code around the model may have written', async () => {
  const clerk = makeAgent('clerk');
  await play(lead(undefined, { agents: [clerk] }), { lead: ['clerk'] });
  expect(model.read()).toContain('[clerk began no write in this call.]');
  const wrapped: AnyAgent = { ...clerk, act: (input, context) => clerk.act(input, context) };
  await play(lead(undefined, { agents: [wrapped] }), { lead: ['clerk'] });
  expect(model.read()).not.toContain('began no write');
});
