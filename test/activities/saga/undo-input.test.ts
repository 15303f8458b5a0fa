// The undo of completed work checks the recorded input, and must not refuse one that unchanged code has accepted.
import { MockActivityEnvironment } from '@temporalio/testing';
import { z } from 'zod';
import { defineAgent, folder, modelAgent } from '../../../src';
import { checkUndoRequest, compensateActivity } from '../../../src/activities/agent-activity';
import type { AnyAgent } from '../../../src/activities/define-agent';
import { wholeTeam } from '../../../src/activities/delegation/whole-team';
import type { Envelope } from '../../../src/core/attempt/envelope';
import type { CompensateRequest } from '../../../src/core/task/activity-payloads';
import { UNDO_REQUESTED } from '../../../src/core/saga/take-back';
import { MemoryLedger } from '../../../src/testing';
import { MemoryArtifacts } from '../../../src/testing/memory-artifacts';

const ENVELOPE: Envelope = { root: 'task-1/run-1', step: 'a', kind: 'undo', term: 1, version: 1 };
const artifacts = new MemoryArtifacts();
const undone: unknown[] = [];
const compensate = ({ input }: { input: unknown }): void => void undone.push(input);
/** Like a rule that a seat is free, which is false after the booking. */
const seat = z.string().refine((name) => name !== 'A1', 'is taken');
const input = z.object({ seat, price: z.number().max(500) });
const common = { description: 'Books', input, trusted: true, compensate };
const sdkTool = { inputSchema: input, execute: () => 'booked', compensate };
const booker = defineAgent({ ...common, name: 'booker', output: z.string(), act: () => 'booked' });
const reviewer = defineAgent({
  name: 'reviewer',
  description: 'Reviews files',
  input: z.object({ files: folder(), focus: z.string() }),
  output: z.string(),
  act: () => 'fine',
});
const team = wholeTeam([
  booker,
  modelAgent({
    name: 'desk',
    description: 'Helps',
    instructions: 'Help.',
    agents: [{ agent: reviewer, background: true }],
    tools: {
      own: { ...common, run: () => 'booked' },
      sdk: sdkTool,
    },
  }),
]);

function findAgent(name: string): AnyAgent {
  const found = team.find((one) => one.name === name);
  if (found === undefined) throw new Error(`The team has no agent ${name}`);
  return found;
}

function makeRequest(name: string, given: unknown): CompensateRequest {
  const recorded = name === 'booker' ? given : { toolCallId: 'call-1', input: given };
  const step = { goal: '', instruction: '', input: recorded, outputs: {} };
  return { ...step, outcome: 'unknown', reason: UNDO_REQUESTED };
}

function undo(name: string, given: unknown): Promise<unknown> {
  const activity = compensateActivity(findAgent(name), { artifacts, ledger: new MemoryLedger() });
  return new MockActivityEnvironment().run(activity, ENVELOPE, makeRequest(name, given));
}

beforeEach(() => void (undone.length = 0));

test.each(['booker', 'desk--own', 'desk--sdk'])(
  '%s is undone if only a refinement or a limit refuses the input, and not if the input has another shape',
  async (name) => {
    const refused = [
      { seat: 'A1', price: 40 },
      { seat: 'B2', price: 975 },
    ];
    for (const one of refused) await undo(name, one);
    await expect(undo(name, { row: 1, price: 975 })).rejects.toMatchObject({ type: 'AgentInputInvalid' });
    expect(undone).toEqual(refused);
  },
);

test("the start of a job is undone although its recorded input lacks the caller's workspace", async () => {
  const name = 'desk--reviewer';
  const request = makeRequest(name, { focus: 'tests' });
  await expect(checkUndoRequest(findAgent(name), ENVELOPE, request, artifacts)).resolves.toBeUndefined();
});
