// A generated agent runs on the AI SDK alone, on Cadre, and on Cadre with an interruption at each step.
import { ApplicationFailure } from '@temporalio/common';
import { APICallError } from 'ai';
import * as fc from 'fast-check';
import { z } from 'zod';
import { defineTask } from '../../../src/activities/tasks/define-task';
import { defineTeam } from '../../../src/activities/team/define-team';
import { modelAgent } from '../../../src/models/model-agent';
import { storesOf } from '../../../src/testing/call-agent';
import { callTask } from '../../../src/testing/call-task';
import { crashTest } from '../../../src/testing/crash-test/crash-test';
import { SOAK, cases } from '../../support/size';
import { listDifferences, toComparable } from './intended';
import { ALL_FEATURES, type Scenario, makeAgent, makePrompt, scenarios } from './scenario';

const INTERRUPTIONS = [
  'nothing',
  'an outage',
  'a failed attempt in each tool',
  'approvals',
  'tools with compensate',
] as const;
/** Outside a chat, a stop before the answer is a failure. */
const NO_ANSWER = 'no answer';
/** The SDK alone runs every call, whatever became of the earlier ones. */
const UNRESTRICTED_WRITE = {
  repeatable: true,
  onFailure: 'return',
  allowWritesAfterUntrusted: true,
} as const;
const NUMBERS = Array.from({ length: 12 }, (_, index) => index + 1);
/** A question is named after the first equal call, and after its number among those. */
const APPROVALS = Object.fromEntries(
  NUMBERS.flatMap((call) => NUMBERS.map((nth) => [`${call}${nth === 1 ? '' : `-${nth}`}.approval`, 'yes'])),
);

async function runOnSdk(scenario: Scenario): Promise<Record<string, unknown>> {
  const { agent, trace } = makeAgent(scenario);
  const prompt = makePrompt(scenario);
  const result = await agent.generate({ [typeof prompt === 'string' ? 'prompt' : 'messages']: prompt });
  return { result: result.finishReason === 'stop' ? result.output : NO_ANSWER, ...toComparable(trace) };
}

function makeTeam(
  agent: ReturnType<typeof makeAgent>['agent'],
  scenario: Scenario,
  interruption: (typeof INTERRUPTIONS)[number],
) {
  // Cadre refuses a changed context for a tool with `compensate`.
  const canBeStep = (name: string): boolean =>
    name !== 'search' && !(scenario.features.includes('context') && name === 'pay');
  // Cadre skips the writes after the call of an unknown tool.
  const calls = scenario.answers.flat();
  const hasUnknownTool = calls.includes('misspelt') && !scenario.features.includes('repair');
  // A tool with `compensate` is always a write.
  const hasSteps = interruption === 'tools with compensate' && !hasUnknownTool;
  const rights = Object.keys(agent.tools)
    .filter((name) => name !== 'web')
    .map((name) => [
      name,
      {
        ...(hasUnknownTool ? { effect: 'read' } : UNRESTRICTED_WRITE),
        approval: interruption === 'approvals',
        ...(hasSteps && canBeStep(name) && { compensate: () => undefined }),
      },
    ]);
  const desk = modelAgent({
    name: 'desk',
    description: 'Helps',
    agent,
    rights: Object.fromEntries(rights),
    parallelWrites: true,
    prompt: () => makePrompt(scenario),
    policy: { retry: { maximumAttempts: 20 } },
  });
  const task = defineTask({
    name: 'help',
    description: 'Helps',
    input: z.null(),
    run: (_input, { call }) => call(desk, 'go'),
  });
  return defineTeam({ agents: [desk], tasks: [task] });
}

async function runOnCadre(
  scenario: Scenario,
  interruption: (typeof INTERRUPTIONS)[number],
): Promise<Record<string, unknown>> {
  const failed = new Set<string>();
  const { agent, trace } = makeAgent(scenario, (kind, call) => {
    if (failed.has(call)) return;
    failed.add(call);
    if (kind === 'tool' && interruption === 'a failed attempt in each tool')
      throw ApplicationFailure.retryable('Lost');
    if (kind === 'model' && interruption === 'an outage')
      throw new APICallError({ message: 'Down', url: '', requestBodyValues: {}, statusCode: 503 });
  });
  const { artifacts } = storesOf({});
  const writes = jest.spyOn(artifacts, 'record');
  const config = makeTeam(agent, scenario, interruption);
  const result: unknown = await callTask('help', null, {
    config,
    artifacts,
    answers: APPROVALS,
    full: true,
  }).catch((error: Error) => {
    if (/ended with tool calls|stopWhen/.test(error.message)) return NO_ANSWER;
    throw error;
  });
  const stored = writes.mock.calls.map(([, content]) => Buffer.from(content).toString()).join();
  expect([stored.includes('Hm.'), stored.includes('secret-key')]).toEqual([true, false]);
  return { result, ...toComparable(trace) };
}

const EVERYTHING: Scenario = {
  features: ALL_FEATURES.filter((name) => name !== 'stopWhen' && name !== 'activeTools'),
  answers: [
    ['look', 'search', 'refund'],
    ['pay', 'misspelt', 'shown', 'receipt'],
    ['refund', 'invalid', 'search'],
    ['fails', 'book', 'average'],
  ],
};

const FILES: Scenario = {
  features: ['files', 'listeners', 'context', 'prepareCall'],
  answers: [
    ['picture', 'web'],
    ['book', 'web'],
  ],
};

test.each(INTERRUPTIONS)(
  'requests, tool runs, events and the result are the same when interrupted by %s',
  async (interruption) => {
    const isSame = fc.property(scenarios, async (scenario) => {
      const [expected, got] = [await runOnSdk(scenario), await runOnCadre(scenario, interruption)];
      expect(listDifferences(expected, got)).toEqual([]);
    });
    await fc.assert(isSame, { ...cases(12, 150), examples: [[EVERYTHING], [FILES]], endOnFailure: true });
  },
);

test('a crash at any write changes no request, and loses no tool run and no event', async () => {
  const scenario: Scenario = SOAK
    ? { ...EVERYTHING, answers: [['invalid']] }
    : { features: ['context', 'messages', 'asksModel', 'repair'], answers: [['invalid']] };
  const { result, requests, ...events } = await runOnSdk(scenario);
  const { agent, trace } = makeAgent(scenario);
  // A crash may repeat the tool or the listener that was running.
  const listDistinct = (all: object): unknown =>
    Object.fromEntries(
      Object.entries(all).map(([kind, list]: [string, unknown[]]) => [
        kind,
        [...new Set(list.map((event) => JSON.stringify(event)))]
          .toSorted()
          .map((text): unknown => JSON.parse(text)),
      ]),
    );
  const { passed } = await crashTest('help', null, {
    config: makeTeam(agent, scenario, 'nothing'),
    // All schedules share the model's answers, so a changed request would be an additional one.
    reset: () => Object.keys(events).forEach((kind) => (trace[kind] = [])),
    check: (end) => {
      if (/fail@|cancel@/.test(end.schedule)) return;
      const { requests: sent, ...seen } = toComparable(trace);
      expect(
        listDifferences([result, requests, listDistinct(events)], [end.result, sent, listDistinct(seen)]),
      ).toEqual([]);
    },
  });
  expect(passed).toBeGreaterThan(20);
}, 300_000);
