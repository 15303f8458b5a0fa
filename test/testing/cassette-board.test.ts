// A cassette of agents with `board: true` replays whichever notes their models get, and whenever they get them.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { z } from 'zod';
import { type Board, ApplicationFailure, defineTask, defineTeam, modelAgent } from '../../src';
import { NEW_NOTES, WITHDRAWN_NOTES } from '../../src/core/prompts/board-texts';
import { callTask } from '../../src/testing/call-task';
import { Cassette } from '../../src/testing/cassette';
import type { Script, ScriptedReply } from '../../src/testing/scripted-model';
import { startModel } from '../models/scripted';
import { agent } from '../support/agents';
import { until } from '../support/cli';
import { Gates } from '../support/gates';
import { TemporaryFolder } from '../support/temporary-folder';

const folder = TemporaryFolder.ofEachTest();
const environment = { ...process.env };
afterEach(() => void (process.env = { ...environment }));

/** The moment of the post: before the model's first call, in its first or second tool call, or never. */
const TIMINGS = ['start', 1, 2, 'never'] as const;
type Timing = (typeof TIMINGS)[number];

const use = (name: string, input = {}): ScriptedReply => ({ kind: 'answer', toolCalls: [{ name, input }] });
const OVERFLOW: ScriptedReply = {
  kind: 'error',
  status: 400,
  message: 'This exceeds the maximum context length',
};

interface Shape {
  /** The reader's replies after its three tool calls. */
  readonly replies: readonly ScriptedReply[];
  readonly prompt?: () => unknown;
  readonly isPageTrusted?: boolean;
}

const SHAPES: Record<string, Shape> = {
  'a conversation': { replies: ['Done.'] },
  'a prompt of parts': { replies: ['Done.'], prompt: () => [{ type: 'text', text: 'Look.' }] },
  'a handoff': { replies: [use('transfer_to_writer')] },
  'a summary': { replies: [OVERFLOW, 'Done.'], isPageTrusted: false },
  'a summary of trusted pages': { replies: [OVERFLOW, 'Done.'] },
};

function makeScript({ replies }: Shape): Script {
  const left = [...[1, 2, 3].map((page) => use('look', { page })), ...replies];
  return ({ system }) => (system.includes('You read') ? (left.shift() ?? '') : 'Written.');
}

/** Runs a model next to an agent that posts two notes at `timing`, and fails during the model's third tool call. */
function runTask(model: string, { prompt, isPageTrusted = true }: Shape, timing: Timing): Promise<unknown> {
  const gates = new Gates();
  const reach = async (moment: unknown): Promise<void> => {
    if (moment !== timing) return;
    gates.open('post');
    await gates.pass('posted');
  };
  const poster = agent('poster', async (_input, { board }) => {
    if (timing !== 'never') {
      await gates.pass('post');
      await board.post({ port: 'Calais' });
      await board.post('Two\n\nparagraphs, and "quotes"');
      gates.open('posted');
    }
    await gates.pass('fail');
    throw ApplicationFailure.nonRetryable('It has failed');
  });
  const look = {
    description: 'Reads a page',
    input: z.object({ page: z.number() }),
    effect: 'read',
    trusted: isPageTrusted,
    async run({ page }: { page: number }, { board }: { board: Board }) {
      await reach(page);
      if (page === 3) {
        gates.open('fail');
        await until(async () => (await board.read()).length === 0);
      }
      return `Page ${page}. `.repeat(1000);
    },
  };
  const writer = modelAgent({ name: 'writer', description: 'Writes', model, instructions: 'You write.' });
  const reader = modelAgent({
    name: 'reader',
    description: 'Reads',
    model,
    instructions: async () => (await reach('start'), 'You read.'),
    board: true,
    tools: { look },
    handoffs: [writer],
    ...(prompt && { prompt }),
  } as never);
  const task = defineTask({
    name: 'research',
    description: 'Researches',
    input: z.string(),
    run: async (text, { call }) =>
      (await Promise.all([call(reader, text), call(poster, text).catch(() => null)]))[0],
  });
  const config = defineTeam({ agents: [poster, reader, writer], tasks: [task] });
  return callTask('research', 'Look.', { config });
}

async function withCassette<Result>(
  mode: 'record' | 'replay',
  work: (cassette: Cassette) => Promise<Result>,
): Promise<Result> {
  const cassette = await Cassette.open(join(folder.path, 'board.json'), { mode });
  const { openai, anthropic, compatible } = cassette;
  Object.assign(process.env, {
    OPENAI_BASE_URL: openai,
    ANTHROPIC_BASE_URL: anthropic,
    CADRE_MODEL_URL: compatible,
  });
  try {
    return await work(cassette);
  } finally {
    await cassette.close();
  }
}

describe.each(['openai/gpt-6-luna', 'anthropic/claude-haiku-5-5', 'compatible/scripted'])('%s', (model) => {
  test.each(Object.entries(SHAPES))('%s replays with another timing', async (_title, shape) => {
    const provider = await startModel();
    provider.becomes(makeScript(shape));
    const output = await withCassette('record', () => runTask(model, shape, 1));
    await provider.close();
    const recorded = readFileSync(join(folder.path, 'board.json'), 'utf8');
    expect([NEW_NOTES, WITHDRAWN_NOTES].filter((heading) => !recorded.includes(heading))).toEqual([]);
    for (const timing of TIMINGS) {
      await withCassette('replay', async ({ misses }) => {
        const replayed = await runTask(model, shape, timing).catch(String);
        const missed = misses.map(({ message }) => message);
        expect({ timing, missed, replayed }).toEqual({ timing, missed: [], replayed: output });
      });
    }
  });
});
