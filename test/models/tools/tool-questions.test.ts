// One answer of a person approves one call of a tool.
import { setImmediate } from 'node:timers/promises';
import { z } from 'zod';
import type { AnyAgent } from '../../../src/activities/define-agent';
import { failureDetails, failureInfo } from '../../../src/core/errors/failure-info';
import { modelAgent } from '../../../src/models/model-agent';
import type { ModelTool } from '../../../src/models/tools/model-tools';
import { FileArtifactStore } from '../../../src/storage/artifact-store';
import { MemoryLedger } from '../../../src/storage/ledger/memory-ledger';
import type { CallOptions } from '../../../src/testing/call-agent';
import type { Script } from '../../../src/testing/scripted-model';
import { agent } from '../../support/agents';
import { Gates } from '../../support/gates';
import { TemporaryFolder } from '../../support/temporary-folder';
import { callScripted, modelOfFile } from '../scripted';

const model = modelOfFile();
const folder = TemporaryFolder.ofEachTest();
let stores: CallOptions;
let answers: Record<string, string>;
let paid: string[];
let attempt: number;
beforeEach(() => {
  stores = { artifacts: new FileArtifactStore(folder.path), ledger: new MemoryLedger() };
  answers = {};
  paid = [];
  attempt = 0;
});

function payer({ name = 'payer' } = {}, more: Partial<ModelTool<{ to: string }>> = {}): AnyAgent {
  const pay: ModelTool<{ to: string }> = {
    description: 'Pays 40 dollars',
    input: z.object({ to: z.string() }),
    trusted: true,
    async run({ to }, { ask, once }) {
      const { answer } = await ask({ name: 'approve', question: 'Pay 40 dollars?' });
      if (answer !== 'yes') return 'refused';
      return once('pay', () => {
        paid.push(to);
        return 'paid';
      });
    },
    ...more,
  };
  return modelAgent({
    name,
    description: 'Pays',
    instructions: 'Pay.',
    model: 'openai/gpt-6-luna',
    tools: { pay },
  });
}

/** Runs attempts until the step completes, and uses all `replies`. `turns`: the payees in each model answer. */
async function complete(who: AnyAgent, turns: string[][], replies: string[]): Promise<void> {
  const script: Script = ({ turn }) => {
    const toolCalls = turns[turn - 1]?.map((to) => ({ name: 'pay', input: { to } }));
    return toolCalls === undefined ? 'done' : { kind: 'answer', toolCalls };
  };
  const run = (): Promise<unknown> =>
    callScripted(model, who, {}, script, { ...stores, answers, attempt: (attempt += 1) });
  for (const reply of replies) {
    const error = await run().catch((thrown: unknown) => thrown);
    expect(failureInfo(error).type).toBe('QuestionAsked');
    answers[(failureDetails(error) as { name: string }).name] = reply;
  }
  expect(await run()).toMatchObject({ output: 'done' });
}

test('a repeated call asks again', async () => {
  await complete(payer({}, { repeatable: true }), [['ada'], ['ada'], ['ada']], ['yes', 'no', 'no']);
  expect(paid).toEqual(['ada']);
  expect(Object.keys(answers)).toEqual(['1.approve', '1-2.approve', '1-3.approve']);
});

test('the calls of one answer each ask', async () => {
  await complete(payer({}, { repeatable: true }), [['ada', 'ada', 'ada']], ['yes', 'no', 'yes']);
  expect(paid).toEqual(['ada', 'ada']);
});

test('a call of another agent at the same position does not get a used answer', async () => {
  await complete(payer(), [['ada']], ['yes']);
  await complete(payer({ name: 'deputy' }), [['ada']], ['no']);
  expect(paid).toEqual(['ada']);
});

test('a second conversation in the step asks again', async () => {
  const twice = agent('twice', async (input, context) => {
    await payer().act(input, context);
    return payer().act(input, { ...context });
  });
  await complete(twice, [['ada']], ['yes', 'no']);
  expect(paid).toEqual(['ada']);
});

test('equal calls of a read tool share an answer', async () => {
  await complete(payer({}, { effect: 'read' }), [['ada'], ['ada']], ['no']);
  expect(Object.keys(answers)).toEqual(['1.approve']);
});

test('a question does not interrupt a concurrent call that was approved', async () => {
  const gates = new Gates();
  answers['1.approve'] = 'yes';
  const run: ModelTool<{ to: string }>['run'] = async ({ to }, { ask, signal }) => {
    if (to === 'bob') await gates.pass('paying');
    await ask({ name: 'approve', question: 'Pay 40 dollars?' });
    paid.push(to);
    gates.open('paying');
    await setImmediate();
    signal.throwIfAborted();
  };
  await complete(payer({}, { run, effect: 'read' }), [['ada', 'bob']], ['yes']);
  expect(paid).toEqual(['ada', 'bob']);
});
