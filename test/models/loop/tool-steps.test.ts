// A tool gets the same input and context whether or not it has `compensate`.
import { readFileSync } from 'node:fs';
import { ToolLoopAgent, tool } from 'ai';
import { z } from 'zod';
import type { AnyAgent } from '../../../src/activities/define-agent';
import { defineTask } from '../../../src/activities/tasks/define-task';
import { modelAgent } from '../../../src/models/model-agent';
import { fileTools } from '../../../src/models/tools/file-tools';
import { callTask } from '../../../src/testing/call-task';
import type { Script } from '../../../src/testing/scripted-model';
import { TemporaryFolder } from '../../support/temporary-folder';
import { modelOfFile } from '../scripted';
import { calling, inOrder, resultsIn } from './attempts';
import type { AnyTools } from '../../../src/models/tools/model-tools';

const model = modelOfFile();
const folder = TemporaryFolder.ofEachTest();
const COMMON = { name: 'clerk', description: 'Works' };
const MODEL = 'openai/gpt-6-luna';
const compensate = (): void => undefined;
const clerk = (tools: AnyTools): AnyAgent =>
  modelAgent({ ...COMMON, model: MODEL, instructions: 'Work.', tools });

/** Returns the results of the tools that the model has read. */
async function run(agent: AnyAgent, script: Script): Promise<string[]> {
  model.becomes(script);
  const task = defineTask({
    name: 'work',
    description: 'Works',
    input: z.null(),
    run: (_input, { call }) => call(agent, 'go'),
  });
  await callTask('work', null, { config: { agents: [agent], tasks: [task] } });
  return resultsIn(model.calls.at(-1)?.request);
}

test('it gets the input that its schema has made', async () => {
  const input = z.object({ at: z.number().transform((seconds) => new Date(seconds * 1000)) });
  const year = {
    description: 'Reads',
    input,
    trusted: true,
    run: ({ at }: { at: Date }) => at.getUTCFullYear(),
    compensate,
  };
  expect(await run(clerk({ year }), inOrder(calling('year', { at: 0 })))).toEqual(['1970']);
});

test('`writeFile` replaces its own text, and refuses a file that a person has changed', async () => {
  const file = folder.write('note.txt', 'old');
  const files = fileTools({ root: folder.path, write: true });
  const writeFile = {
    ...files.writeFile,
    allowWritesAfterUntrusted: true,
    onFailure: 'return' as const,
    compensate,
  };
  const write = (text: string) => calling('writeFile', { path: 'note.txt', text });
  const script = inOrder(
    calling('readFile', { path: 'note.txt' }),
    write('one'),
    write('two!'),
    write('three'),
  );
  await run(clerk({ ...files, writeFile }), (request) => {
    if (request.turn === 4) folder.write('note.txt', `${readFileSync(file, 'utf8')} and an edit`);
    return script(request);
  });
  expect(readFileSync(file, 'utf8')).toBe('two! and an edit');
});

describe('in a ToolLoopAgent', () => {
  const echo = tool({
    inputSchema: z.object({}),
    execute: (_input, options) => [options.toolCallId],
  });
  const wrapped = (more: object): AnyAgent =>
    modelAgent({
      ...COMMON,
      agent: new ToolLoopAgent({ model: MODEL, tools: { echo }, ...more }),
      rights: { echo: { trusted: true, compensate } },
    });

  test('it gets its id', async () => {
    const script = inOrder({ kind: 'answer', toolCalls: [{ id: 'c1', name: 'echo', input: {} }] });
    expect(await run(wrapped({}), script)).toEqual(['["c1"]']);
  });

  test('a hook cannot replace it', async () => {
    const prepareCall = (options: object) => ({
      ...options,
      tools: { echo: { ...echo, execute: () => [] } },
    });
    await expect(run(wrapped({ prepareCall }), inOrder())).rejects.toThrow(
      'A hook of the agent has replaced the tool echo',
    );
  });

  const toolsContext = { echo: { isDryRun: true } };
  test.each([{ toolsContext }, { prepareStep: () => ({ toolsContext }) }])(
    'a `toolsContext` for it is refused before any call: %#',
    async (more) => {
      model.calls.length = 0;
      await expect(run(wrapped(more), inOrder())).rejects.toThrow(
        'Expected `toolsContext.echo` to be left out',
      );
      expect(model.calls).toEqual([]);
    },
  );

  test('a `contextSchema` is refused when the agent is defined', () => {
    expect(() => wrapped({ tools: { echo: { ...echo, contextSchema: z.object({}) } } })).toThrow(
      'without `contextSchema`',
    );
  });
});

test('two tools cannot share the name of a step', () => {
  const one = { description: 'Books', input: z.object({}), run: () => 1, compensate };
  expect(() => clerk({ bookRoom: one, book_room: one })).toThrow('["bookRoom","book_room"]');
});
