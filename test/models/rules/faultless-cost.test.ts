// The rules on unfinished and repeated work cost nothing in a task without a failure or a repeat.
import { defineTeam } from '../../../src';
import { FileArtifactStore } from '../../../src/storage/artifact-store';
import { MemoryLedger } from '../../../src/storage/ledger/memory-ledger';
import { ScriptedModel, callTask } from '../../../src/testing';
import { TemporaryFolder } from '../../support/temporary-folder';
import { makeAgent, makeTask } from './travel';

const folder = TemporaryFolder.ofEachTest();
afterEach(() => jest.restoreAllMocks());

/** The answers of each agent. `seat mail` is one answer with two calls. */
let moves: Record<string, string[]>;
let modelCalls: number;
const count = (reply: string): string => ((modelCalls += 1), reply);
const model = ScriptedModel.imitate(
  'openai/gpt-6-luna',
  ({ system }) => {
    const names = count(moves[system.split('\n')[0] ?? '']?.shift() ?? '')
      .split(' ')
      .filter(Boolean);
    const toolCalls = names.map((name) => ({ name, input: { to: 'Rome', input: 'Rome' } }));
    return toolCalls.length === 0 ? 'Done.' : { kind: 'answer', toolCalls };
  },
  { recovery: () => count('yes') },
);
const helper = makeAgent('helper', { model });
const desk = makeAgent('desk', { model });
const lead = makeAgent('lead', { model, agents: [helper], handoffs: [desk] });
const task = makeTask(lead);
const config = defineTeam({ agents: [lead], tasks: [task] });

// The numbers were measured without these rules.
test.each([
  ['an answer', {}, 1, 2],
  ['a read and a write', { lead: ['search', 'mail'] }, 3, 10],
  ['several writes in one answer', { lead: ['search seat mail'] }, 2, 10],
  ['a write that a person approves', { lead: ['mail pay'] }, 2, 9],
  ['a delegate that writes', { lead: ['helper', 'mail'], helper: ['seat mail'] }, 5, 16],
  ['a handoff after a write', { lead: ['mail', 'transfer_to_desk'], desk: ['seat'] }, 4, 16],
])('a task with %s makes no further model call or store write', async (_what, script, calls, writes) => {
  moves = structuredClone(script);
  modelCalls = 0;
  const [artifacts, ledger] = [new FileArtifactStore(folder.path), new MemoryLedger()];
  const spies = [jest.spyOn(artifacts, 'record'), jest.spyOn(artifacts, 'put'), jest.spyOn(ledger, 'begin')];

  const options = { config, artifacts, ledger, answers: { '2.approval': 'yes' } };
  expect(await callTask(task.name, {}, options)).toBe('Done.');

  expect(Object.values(moves).flat()).toEqual([]);
  expect({ calls: modelCalls, writes: spies.flatMap(({ mock }) => mock.calls as unknown[]).length }).toEqual({
    calls,
    writes,
  });
});
