import { z } from 'zod';
import { commandAgent, defineAgent, defineTask, fileTools, modelAgent, step } from '../../src/index';

const definition = {
  name: 'clerk',
  description: 'Answers',
  input: z.string(),
  output: z.string(),
  act: () => '',
};
const named = { name: 'other', description: 'Answers' };

function warningsOf(work: () => unknown): string[] {
  const emit = jest.spyOn(process, 'emitWarning').mockImplementation(() => undefined);
  try {
    work();
    return emit.mock.calls.map(([message]) => String(message).replace(/:.*/, ''));
  } finally {
    emit.mockRestore();
  }
}

test('an unknown field of an agent causes one warning per process', () => {
  const misspelt = { ...definition, compensates: () => undefined };
  expect(warningsOf(() => [defineAgent(misspelt), defineAgent(misspelt)])).toEqual([
    '`compensates` of the agent "clerk" has no effect',
  ]);
});

test('unknown fields of model agents and tasks cause warnings', () => {
  const writer = { ...named, instructions: 'Write.', maxTokens: 5 };
  const task = {
    ...named,
    input: z.string(),
    plan: () => step(defineAgent(definition), ''),
    budget: { calls: 1 },
  };
  expect(warningsOf(() => [modelAgent(writer), defineTask(task)])).toEqual([
    '`maxTokens` of the agent "other" has no effect',
    '`budget` of the task "other" has no effect',
  ]);
});

test('valid definitions and copies of agents cause no warning', () => {
  expect(
    warningsOf(() => [
      defineAgent({ ...defineAgent(definition), name: 'copy' }),
      modelAgent({ ...named, instructions: 'Write.', maxSteps: 2 }),
      commandAgent({ ...named, command: 'true', root: '.' }),
    ]),
  ).toEqual([]);
});

test('options that a model agent or a tool does not use cause warnings', () => {
  const writer = { ...named, instructions: 'Write.', rights: {} };
  const files = { root: '.', readOnly: true };
  expect(warningsOf(() => [modelAgent(writer), fileTools(files)])).toEqual([
    '`rights` of the agent "other" has no effect',
    '`readOnly` of fileTools has no effect',
  ]);
});
