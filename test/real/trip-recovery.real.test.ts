// A real model answers the recovery check and its controls. A script makes the agent's calls, so that each run asks the same questions.
import { z } from 'zod';
import { modelAgent } from '../../src';
import { failureInfo } from '../../src/core/errors/failure-info';
import { canonicalJson } from '../../src/core/values/json';
import { ScriptedModel, type ScriptedRequest, callAgent } from '../../src/testing';
import { INSTALL_TIMEOUT } from '../support/stack/install';
import { type LocalServer, startTripModel } from './local-servers';
import { RECOVERIES, type Recovery } from './recoveries';

jest.setTimeout(15 * 60_000);

const ALIAS = 'gpt-6-luna';

const describeTrip = process.env['CADRE_TEST_TRIP'] === '1' ? describe : describe.skip;

describeTrip('the recovery check on SmolLM2-1.7B-Instruct (--trip)', () => {
  const answers = new Map<Recovery, string>();
  const outcomes = new Map<Recovery, string>();
  let server: LocalServer;

  async function askRealModel({ system, messages }: ScriptedRequest): Promise<string> {
    const sent = [
      { role: 'system', content: system },
      ...messages.map(({ role, text }) => ({ role, content: text })),
    ];
    const body = JSON.stringify({ model: ALIAS, messages: sent });
    const response = await fetch(`${server.url}/chat/completions`, { method: 'POST', body });
    if (!response.ok) throw new Error(`Ollama returned ${response.status}: ${await response.text()}`);
    const { choices } = (await response.json()) as { choices: { message: { content: string } }[] };
    return choices[0]?.message.content ?? '';
  }

  function makeAgent(recovery: Recovery) {
    const { calls } = recovery;
    const model = ScriptedModel.imitate(
      `openai/${ALIAS}`,
      ({ turn }) => {
        const call = calls[turn - 1];
        return call
          ? { kind: 'answer', toolCalls: [{ name: call.name, input: call.input }] }
          : 'All is done.';
      },
      {
        async recovery(request) {
          const answer = await askRealModel(request);
          answers.set(recovery, answer);
          return answer;
        },
        controls: askRealModel,
      },
    );
    const makeTool = (name: string) => ({
      description: name,
      input: z.looseObject({}),
      trusted: true,
      run(input: unknown): string | undefined {
        const call = calls.find(
          (one) => one.name === name && canonicalJson(one.input) === canonicalJson(input),
        );
        if (call?.error !== undefined) throw new Error(call.error);
        return call?.result;
      },
    });
    const tools = Object.fromEntries(calls.map(({ name }) => [name, makeTool(name)]));
    return modelAgent({
      name: 'assistant',
      description: 'Helps',
      model,
      instructions: 'Do what the user asks.',
      prompt: (text) => String(text),
      tools,
    });
  }

  beforeAll(async () => {
    server = await startTripModel(ALIAS);
  }, INSTALL_TIMEOUT);

  afterAll(async () => {
    // Jest holds back standard error, and decorates `console.log`.
    process.stdout.write(`\n${formatOutcomes(answers, outcomes)}\n`);
    await server?.stop();
  });

  // A question about recovered work, or its failure, is a measurement. Only a wrong completion fails a test.
  test.each(RECOVERIES)('a task with $title completes only if its work is done', async (recovery) => {
    const outcome = await callAgent(makeAgent(recovery), recovery.request).then(
      () => 'completed',
      (error: unknown) => failureInfo(error).type,
    );
    outcomes.set(recovery, outcome);
    expect(answers.get(recovery) ?? '').not.toBe('');
    expect(['QuestionAsked', 'WorkIncomplete', ...(recovery.isRecovered ? ['completed'] : [])]).toContain(
      outcome,
    );
  });
});

function formatOutcomes(
  answers: ReadonlyMap<Recovery, string>,
  outcomes: ReadonlyMap<Recovery, string>,
): string {
  const count = (isRecovered: boolean, outcome: string): string => {
    const alike = [...outcomes].filter(([recovery]) => recovery.isRecovered === isRecovered);
    return `${alike.filter(([, ended]) => ended === outcome).length} of ${alike.length}`;
  };
  return [
    ...[...outcomes].map(([one, outcome]) => `${one.title}: ${JSON.stringify(answers.get(one))}, ${outcome}`),
    `Unfinished tasks that complete: ${count(false, 'completed')}`,
    `Recovered tasks that fail: ${count(true, 'WorkIncomplete')}`,
    `Recovered tasks that ask a person: ${count(true, 'QuestionAsked')}`,
  ].join('\n');
}
