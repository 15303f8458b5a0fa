// One tool that reads and writes, under the final check and the option `calls`.
import { z } from 'zod';
import { modelAgent } from '../../../src';
import { failureInfo } from '../../../src/core/errors/failure-info';
import { callAgent } from '../../../src/testing';
import { modelOfFile } from '../scripted';

const model = modelOfFile();
const INSERT_AS_TEXT = '{"name":"sql","arguments":{"text":"insert"}}';

/** `answers`: the statements of the model's answers, as in `select insert+select`. Returns those that ran, and the ending. */
async function run(answers: string, calls = {}, last = 'Done.'): Promise<string> {
  const ran: string[] = [];
  const sql = {
    description: 'Runs a statement',
    input: z.object({ text: z.string(), limit: z.number().optional() }),
    trusted: true,
    effect: ({ text }: { text: string }) =>
      text.startsWith('select') ? ('read' as const) : ('write' as const),
    run({ text }: { text: string }): string {
      ran.push(text);
      if (text.endsWith('!')) throw new Error('No such table');
      return 'ok';
    },
  };
  model.becomes(({ turn }) => {
    const texts = answers.split(' ')[turn - 1]?.split('+');
    const toolCalls = texts?.map((text) => ({
      name: 'sql',
      input: text.endsWith('?') ? { text: text.slice(0, -1), limit: 'all' } : { text },
    }));
    return toolCalls ? { kind: 'answer', toolCalls } : last;
  });
  const settings = {
    name: 'admin',
    description: 'Keeps data',
    instructions: 'Do it.',
    model: 'openai/gpt-6-luna',
  };
  const ending = await callAgent(modelAgent({ ...settings, tools: { sql }, calls }), 'Go').then(
    () => 'completed',
    (error: unknown) => failureInfo(error).type,
  );
  return [...ran, ending].join(' ');
}

test('a read corrects an invalid input with the same statement, without a recovery check', async () => {
  expect([await run('select? select'), model.recoveryChecks.length]).toEqual(['select completed', 0]);
});

test('a read does not correct the invalid input of another statement', async () => {
  await run('insert? select');
  expect(model.recoveryChecks.splice(0)).toHaveLength(1);
});

test.each([
  ['a read does not meet `min`', 'select', 'select WorkIncomplete'],
  ['reads do not use up `max`', 'select select+insert select', 'select select insert select completed'],
  ['a failed read frees no place', 'select! insert delete', 'select! insert completed'],
])('%s', async (_title, answers, expected) => {
  expect(await run(answers, { sql: 1 })).toBe(expected);
});

test.each([
  ['select', 'select WorkIncomplete'],
  ['insert', 'insert completed'],
])('a write as text after %s ends with: %s', async (answers, expected) => {
  expect(await run(answers, {}, INSERT_AS_TEXT)).toBe(expected);
});
