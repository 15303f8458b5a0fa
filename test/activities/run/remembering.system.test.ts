// A delegate with `remembers` continues its earlier calls. The team has the default settings of `defineTeam`.
import { ApplicationFailure } from '@temporalio/common';
import { tool as sdkTool } from 'ai';
import { z } from 'zod';
import { defineAgent } from '../../../src/activities/define-agent';
import { defineTask } from '../../../src/activities/tasks/define-task';
import { defineTeam } from '../../../src/activities/team/define-team';
import type { TaskHandle } from '../../../src/assembly/task-handle';
import type { ThreadSendOptions } from '../../../src/client';
import type { ArtifactReference } from '../../../src/core/values/stored';
import { modelAgent } from '../../../src/models/model-agent';
import { callTask } from '../../../src/testing/call-task';
import type { ScriptedReply, ScriptedRequest } from '../../../src/testing/scripted-model';
import { modelOfFile } from '../../models/scripted';
import { type ServerCadre, startServerCadre } from '../../support/server-cadre';

const model = modelOfFile();

/** The outside world. Only the delegate's tools return the ids, such as `ID-lamp`. */
let effects: string[] = [];
const input = z.object({ what: z.string() });
const tool = { description: 'Acts', input, trusted: true };
const read = { ...tool, effect: 'read' as const };
const common = { description: 'Helps', model: 'openai/gpt-6-luna' };
const crash = { ...read, run: () => Promise.reject(ApplicationFailure.nonRetryable('It broke')) };
const expert = modelAgent({ ...common, name: 'expert', instructions: 'EXPERT' });
const orders = modelAgent({
  ...common,
  name: 'orders',
  instructions: 'ORDERS',
  trusted: true,
  handoffs: [expert],
  tools: {
    find: { ...read, run: ({ what }) => `ID-${what}` },
    // A result without a text leaves no marks in the next prompt.
    web: {
      ...sdkTool({
        description: 'Reads',
        inputSchema: input,
        execute: () => 'photo',
        toModelOutput: () => ({ type: 'content', value: [] }),
      }),
      effect: 'read',
    },
    dump: { ...read, trusted: false, run: ({ what }) => `ID-${what} ${'word '.repeat(14_000)}` },
    book: {
      ...tool,
      run: ({ what }) => (effects.push(what), `ID-${what}`),
      compensate: (undo) => void effects.push(`cancel ${undo.input.what}`),
    },
    crash,
  },
});
const entry = { agent: orders, remembers: true, onFailure: 'return' } as const;
const lead = { ...common, instructions: 'LEAD', tools: { crash }, agents: [entry] };
const billing = modelAgent({ ...lead, name: 'billing' });
const desk = modelAgent({ ...lead, name: 'desk', handoffs: [billing] });
const plain = modelAgent({ ...lead, name: 'plain', agents: [orders] });
const first = modelAgent({ ...lead, name: 'first', skills: ['lead'] });
const second = modelAgent({ ...lead, name: 'second', instructions: 'LEAD again', skills: ['lead'] });
const leads = { desk, plain, first };
const job = defineTask({
  name: 'job',
  description: 'Gives each text to a separate step',
  input: z.object({ lead: z.enum(['desk', 'plain', 'first']), texts: z.array(z.string()) }),
  async run(given, { call }) {
    for (const text of given.texts) await call(leads[given.lead], text, { trusted: true });
  },
});

/** The ids in the prompt at the start of each call of the delegate. */
let known: string[] = [];
let prompts: string[] = [];
let summary: ScriptedReply;
/** The number of characters that a first message may have. */
const WINDOW = 60_000;

/**
 * A lead calls the delegate for each word of a message such as `find:lamp book:sofa,find:desk`. A comma joins parallel
 * calls, and `!` marks its own tool. The delegate calls the tools of its input, which a `+` joins.
 */
function reply({ system, messages }: ScriptedRequest): ScriptedReply {
  if (system.startsWith('Summarise')) return summary;
  if ((messages[0]?.text.length ?? 0) > WINDOW)
    return { kind: 'error', status: 400, message: 'The input exceeds the context window' };
  if (system.startsWith('EXPERT')) return 'It is ID-expert.';
  const at = messages.findLastIndex(({ role }) => role === 'user');
  const prompt = messages[at]?.text ?? '';
  const order = [...prompt.matchAll(/<<(.*?)>>/g)].at(-1)?.[1] ?? '';
  const answers = messages.slice(at).filter(({ role }) => role === 'assistant').length;
  if (system.startsWith('LEAD')) {
    const isHanded = prompt.includes('handed to you');
    const word = order.split(' ')[answers + (isHanded ? 1 : 0)];
    if (word === undefined) return 'Done.';
    if (word.startsWith('!')) return use(word.slice(1));
    const toolCalls = word.split(',').map((one) => ({ name: 'orders', input: { input: `<<${one}>>` } }));
    return { kind: 'answer', toolCalls };
  }
  if (answers === 0) {
    prompts.push(prompt);
    known.push([...prompt.matchAll(/ID-(\w+)/g)].map(([, id]) => id).join(' '));
  }
  const action = order.split('+')[answers];
  return action === undefined || action === 'list' ? 'Handled.' : use(action);
}

function use(action: string): ScriptedReply {
  const [name = '', what = ''] = action.split(':');
  return { kind: 'answer', toolCalls: [{ name, input: name.startsWith('transfer') ? {} : { what } }] };
}

const team = defineTeam({ agents: [desk, plain, first, second], tasks: [job] });
let cadre: ServerCadre;
let threads = 0;
beforeAll(async () => {
  cadre = await startServerCadre(team.agents, { tasks: team.tasks });
});
afterAll(() => cadre.close());
beforeEach(() => {
  [effects, known, prompts, summary] = [[], [], [], 'You have found ID-summary.'];
  threads += 1;
  model.becomes(reply);
});

const work = (texts: string[], name: keyof typeof leads = 'desk') =>
  callTask<typeof job>(
    'job',
    { lead: name, texts: texts.map((text) => `<<${text}>>`) },
    { config: team, full: true },
  );
const thread = () => cadre.client.thread(`thread-${threads}`, { agent: 'desk' });

async function say(text: string, options?: ThreadSendOptions) {
  const turn = await thread().send(`<<${text}>>`, options);
  await turn.result();
  return turn;
}

describe("in its caller's step", () => {
  test('a delegate knows the results of its tools, and its parallel calls run in order', async () => {
    await work(['find:lamp find:sofa,find:desk,list']);
    expect(known).toEqual(['', 'lamp', 'lamp sofa', 'lamp sofa desk']);
  });

  test('it starts empty without the option, and under another step', async () => {
    await work(['find:lamp list'], 'plain');
    await work(['find:lamp', 'list']);
    expect(known).toEqual(['', '', '', '']);
  });

  test('it forgets a call that has failed, whose work is undone', async () => {
    await work(['find:lamp book:sofa+crash,list']);
    expect([known, effects]).toEqual([
      ['', 'lamp', 'lamp'],
      ['sofa', 'cancel sofa'],
    ]);
  });

  test('it forgets the undone call of a replaced caller, although a later one is reused', async () => {
    model.becomes((request) => {
      if (!request.system.startsWith('LEAD again')) return reply(request);
      const order = ['find:desk', 'list'][request.turn - 1];
      if (order === undefined) return 'Done.';
      return { kind: 'answer', toolCalls: [{ name: 'orders', input: { input: `<<${order}>>` } }] };
    });
    await work(['book:sofa find:desk !crash'], 'first');
    expect([known, effects]).toEqual([
      ['', 'sofa', ''],
      ['sofa', 'cancel sofa'],
    ]);
  });

  test('it knows the answer of the agent to which it has handed a call', async () => {
    await work(['find:lamp+transfer_to_expert list']);
    expect(known).toEqual(['', 'lamp expert']);
  });

  test('a summary replaces the calls that exceed the window, inside the untrusted marks', async () => {
    await work(['dump:lamp find:sofa list']);
    expect(known).toEqual(['', 'summary', 'summary sofa']);
    expect(prompts[1]).toMatch(/^Summary of the conversation so far:\n<untrusted /);
    expect(prompts[1]?.length).toBeLessThan(17_000);
  });

  test('the older part is left out if the summary fails', async () => {
    summary = { kind: 'answer', text: '' };
    await work(['dump:lamp list']);
    expect(known).toEqual(['', '']);
    expect(prompts[1]).toContain('Some earlier turns are left out');
  });
});

describe('in a thread', () => {
  test('a delegate remembers the earlier turns, but not a failed or a replaced one', async () => {
    await say('find:lamp,find:desk');
    await expect(say('find:chair !crash')).rejects.toThrow('It broke');
    const { id } = await say('find:sofa');
    await say('list');
    const replaces = (await thread().messages()).find(({ turn, role }) => turn === id && role === 'user')?.id;
    await say('list', { replaces: replaces ?? '' });
    expect(known).toEqual(['', 'lamp', 'lamp desk', 'lamp desk', 'lamp desk sofa', 'lamp desk']);
  });

  test('it returns to the point before an undone turn', async () => {
    await say('find:lamp');
    const booked = await say('book:sofa');
    await say('find:desk');
    await (await booked.undo()).result();
    await say('find:chair');
    await say('list');
    expect([known.slice(2), effects]).toEqual([
      ['lamp sofa', 'lamp', 'lamp chair'],
      ['sofa', 'cancel sofa'],
    ]);
  });

  test('it has one conversation per caller, also after a handoff', async () => {
    await say('find:lamp');
    await say('!transfer_to_billing find:sofa');
    await say('list');
    expect(known).toEqual(['', '', 'sofa']);
  });

  test('its write asks a person after an earlier call has read untrusted text', async () => {
    await say('web:lamp');
    const turn = await thread().send('<<book:sofa>>');
    expect([await refuseAll(turn), effects]).toEqual([['answer.orders'], []]);
  });

  test('its conversation stays out of the history, and a deletion removes it', async () => {
    const turns = [await say('find:secret'), await say('list')];
    expect(known).toEqual(['', 'secret']);
    const histories: ArtifactReference[] = [];
    for (const turn of turns) {
      const { state } = await turn.describe();
      const step = state.steps['answer.orders'];
      if (step?.kind === 'completed' && step.history) histories.push(step.history.stored);
      expect(await readPayloads(turn.id)).toMatch(/Handled/);
      expect(await readPayloads(turn.id)).not.toMatch(/ID-secret/);
    }
    const countStored = async (references: ArtifactReference[]) =>
      (await Promise.allSettled(references.map((one) => cadre.client.artifacts.get(one)))).filter(
        ({ status }) => status === 'fulfilled',
      ).length;
    expect(await countStored(histories)).toBe(2);
    await cadre.client.delete(thread().id);
    expect(await countStored(histories)).toBe(0);
  });
});

/** Returns the steps that have asked. */
async function refuseAll(task: Pick<TaskHandle<unknown>, 'events' | 'answer'>): Promise<string[]> {
  const steps: string[] = [];
  for await (const event of task.events({ follow: true })) {
    if (event.type !== 'questionAsked') continue;
    steps.push(event.step);
    await task.answer(event.step, 'no', { hash: event.hash });
  }
  return steps;
}

async function readPayloads(id: string): Promise<string> {
  const json = JSON.stringify(await cadre.client.temporal.workflow.getHandle(id).fetchHistory());
  return [...json.matchAll(/"data":"([^"]*)"/g)].map(([, data = '']) => atob(data)).join('\n');
}

test.each<[string, object, string]>([
  ['another value', { agent: orders, remembers: 'yes' }, 'true or false'],
  ['a job', { agent: orders, remembers: true, background: true }, 'left out with `background`'],
  ['a task', { agent: job, remembers: true }, 'only a model agent'],
  [
    'code',
    {
      agent: defineAgent({ name: 'code', description: 'Code', input, output: z.null(), act: () => null }),
      remembers: true,
    },
    'only a model agent',
  ],
])('`remembers` is refused for %s', (_name, given, message) => {
  expect(() => modelAgent({ ...lead, name: 'wrong', agents: [given as typeof entry] })).toThrow(message);
});

test.each<[string, object, unknown, string]>([
  ['another value', orders, 'two words', 'true, or up to 63 letters'],
  ['a task', job, true, 'only a model agent'],
  ['a vote', [orders, expert], true, 'only a model agent'],
])('`conversation` is refused for %s', async (_name, who, conversation, message) => {
  const wrong = defineTask({
    name: 'wrong',
    description: 'Calls',
    input: z.object({}),
    run: (_input, { call }) => call(who as typeof orders, 'Hello', { conversation: conversation as true }),
  });
  const config = defineTeam({ agents: [orders], tasks: [wrong] });
  await expect(callTask('wrong', {}, { config })).rejects.toThrow(message);
});
