import { z } from 'zod';
import { defineAgent } from '../../src/activities/define-agent';
import { parseIdentity } from '../../src/client/deployment/queue';
import { defineTask, step } from '../../src';
import type { PlannedStep } from '../../src/activities/tasks/step';
import { modelAgent } from '../../src/models/model-agent';
import { workerIdentity } from '../../src/workers/build-id';
import { teamHash } from '../../src/workers/team-hash';

const definition = {
  name: 'clerk',
  description: 'answers',
  input: z.object({ order: z.string() }),
  output: z.string(),
  act: () => 'yes',
};
const clerk = defineAgent(definition);
const other = defineAgent({ ...definition, name: 'other' });
const asked = { name: 'asked', description: 'asks', model: 'ollama/llama3.2', instructions: 'Be brief.' };

test('the hash of a team is the same for equal agents in any order', () => {
  expect(teamHash([clerk, other])).toBe(teamHash([other, defineAgent({ ...definition })]));
});

test('it is the hash that earlier versions have stored for the same agents', () => {
  const any = {
    '~standard': { version: 1, vendor: 'test', validate: (value: unknown) => ({ value }) },
  } as const;
  // The text of a built-in function does not depend on the compiler.
  const plain = { name: 'a', description: 'a', input: any, output: any, act: String };
  expect(teamHash([defineAgent(plain)])).toBe('eaafdcf4');
  expect(teamHash([defineAgent({ ...plain, compensate: String as () => void })])).toBe('2ea54389');
});

test('it changes with the plan of a task', () => {
  const task = (plan: () => PlannedStep<string>) =>
    defineTask({ name: 'answer', description: 'answers', input: z.object({}), plan });
  const old = task(() => step(clerk, { order: '1' }));
  expect(teamHash([clerk], [task(() => step(clerk, { order: '2' }))])).not.toBe(teamHash([clerk], [old]));
  expect(teamHash([clerk], [])).toBe(teamHash([clerk]));
});

test.each([
  ['schema', { input: z.object({ order: z.number() }) }],
  ['code', { act: () => 'no' }],
  ['policy', { policy: { startToClose: '1 hour' } }],
] as const)('it changes with the %s of an agent', (_what, change) => {
  expect(teamHash([defineAgent({ ...definition, ...change } as typeof definition)])).not.toBe(
    teamHash([clerk]),
  );
});

test('it changes with the instructions for a model', () => {
  const brief = teamHash([modelAgent(asked)]);
  expect(teamHash([modelAgent({ ...asked })])).toBe(brief);
  expect(teamHash([modelAgent({ ...asked, instructions: 'Be long.' })])).not.toBe(brief);
});

test('the identity of a worker contains the hash, which version 0.1.0 lacks', () => {
  expect(parseIdentity(workerIdentity([clerk]))).toMatchObject({ pid: process.pid, team: teamHash([clerk]) });
  expect(parseIdentity('7@host/0.1.0+bafffdf2')).toEqual({ pid: 7, host: 'host', build: '0.1.0+bafffdf2' });
});
