import { defineTeam, modelAgent } from '../../../src';
import { FileArtifactStore } from '../../../src/storage/artifact-store';
import { ScriptedModel, TestCadre, callAgent, callTask, crashTest } from '../../../src/testing';
import { TemporaryFolder } from '../../support/temporary-folder';
import { QUESTION, makeComplaint, makeSupport, refunds } from './shop';

const folder = TemporaryFolder.ofEachTest();
const partsOf = (support = makeSupport()) => ({ agents: [support], tasks: [makeComplaint(support)] });
const asked = { type: 'QuestionAsked', message: expect.stringContaining(QUESTION) };

beforeEach(() => void (refunds.length = 0));

test.each([
  ['a plain tool', {}, QUESTION],
  [
    'a tool that can be undone',
    { compensate: () => undefined },
    QUESTION.replace(/If refund changes .*? it\. /, ''),
  ],
  [
    'a tool whose own rule would not ask',
    { approval: () => false },
    QUESTION.replace(/ The answer "always".*/, ''),
  ],
])('after an untrusted result, %s asks, and runs only after yes', async (_name, refund, question) => {
  const config = defineTeam(partsOf(makeSupport({ refund })));
  await expect(callTask('complaint', {}, { config })).rejects.toThrow(`asks "${question}":`);
  expect(await callTask('complaint', {}, { config, answers: { '2.approval': 'no' } })).toContain('refused');
  expect(refunds).toEqual([]);
  expect(await callTask('complaint', {}, { config, answers: { '2.approval': 'yes' } })).toContain('refunded');
  expect(refunds).toEqual([7]);
});

test('the advice of the question removes it', async () => {
  await callTask('complaint', {}, { config: defineTeam(partsOf(makeSupport({ order: { trusted: true } }))) });
  expect(refunds).toEqual([7]);
});

test.each<[string, () => Promise<unknown>]>([
  ['callTask with a plain object', () => callTask('complaint', {}, { config: partsOf() })],
  ['callAgent with a plain agent', () => callAgent(makeSupport(), 'Broken')],
])('%s asks too', async (_name, run) => {
  await expect(run()).rejects.toThrow(QUESTION);
  expect(refunds).toEqual([]);
});

test('a delegate has the rule of its team', async () => {
  const model = ScriptedModel.imitate('openai/gpt-6-luna', () => ({
    kind: 'answer',
    toolCalls: [{ name: 'support', input: { input: 'The lamp is broken' } }],
  }));
  const lead = modelAgent({
    name: 'lead',
    description: 'Leads',
    instructions: 'Lead.',
    model,
    agents: [makeSupport()],
  });
  const config = defineTeam({ agents: [lead], tasks: [makeComplaint(lead)] });
  await expect(callTask('complaint', {}, { config })).rejects.toThrow(QUESTION);
});

test('a call that waits asks the same question after a deployment that trusts the first tool', async () => {
  const deployed = makeSupport({ order: { trusted: true } });
  const artifacts = new FileArtifactStore(folder.path);
  await expect(callAgent(makeSupport(), 'Broken', { artifacts })).rejects.toMatchObject(asked);
  await expect(callAgent(deployed, 'Broken', { artifacts, attempt: 2 })).rejects.toMatchObject(asked);
  expect(refunds).toEqual([]);
});

test('no crash lets a refused refund through', async () => {
  const check = () => expect(refunds).toEqual([]);
  await crashTest('complaint', {}, { config: defineTeam(partsOf()), answers: { '2.approval': 'no' }, check });
  expect(refunds).toEqual([]);
}, 120_000);

test.each([
  ['a team', defineTeam({ cadre: 'shop', ...partsOf() })],
  ['plain agents', partsOf()],
])(
  'with %s in TestCadre, the question expires, and the missing refund fails the task',
  async (_name, team) => {
    const cadre = await TestCadre.create(team);
    try {
      const task = await cadre.client.start('complaint', {});
      expect(await cadre.asked(task, 'support')).toMatchObject({
        question: QUESTION,
        about: { tool: 'refund', input: { id: 7 }, untrusted: 'the result of the tool order' },
      });
      await expect(task.result()).rejects.toThrow(
        /refund did not complete: .*no person approved it within 24 hours/,
      );
      expect(refunds).toEqual([]);
    } finally {
      await cadre.close();
    }
  },
  120_000,
);
