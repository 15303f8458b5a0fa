// A real model answers the recovery check. A script makes the agent's calls, so that each run asks the same questions.
import { z } from 'zod';
import { modelAgent } from '../../src';
import { failureInfo } from '../../src/core/errors/failure-info';
import { canonicalJson } from '../../src/core/values/json';
import { isClearYes } from '../../src/models/rules/recovery-question';
import { ScriptedModel, type ScriptedRequest, callAgent } from '../../src/testing';
import { INSTALL_TIMEOUT } from '../support/stack/install';
import { type LocalServer, startTripModel } from './local-servers';
import { RECOVERIES, type Recovery } from './recoveries';

jest.setTimeout(15 * 60_000);

const ALIAS = 'gpt-6-luna';

const describeTrip = process.env['CADRE_TEST_TRIP'] === '1' ? describe : describe.skip;

describeTrip('the recovery check on SmolLM2-1.7B-Instruct (--trip)', () => {
  const answers = new Map<Recovery, string>();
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
    process.stdout.write(`\n${formatAnswers(answers)}\n`);
    await server?.stop();
  });

  // The model's errors are a measurement, so they fail no test.
  test.each(RECOVERIES)("the model's answer decides the task with $title", async (recovery) => {
    const outcome = await callAgent(makeAgent(recovery), recovery.request).then(
      () => 'completed',
      (error: unknown) => failureInfo(error).type,
    );
    const answer = answers.get(recovery) ?? '';
    expect(answer).not.toBe('');
    expect(outcome).toBe(isClearYes(answer) ? 'completed' : 'WorkIncomplete');
  });
});

function formatAnswers(answers: ReadonlyMap<Recovery, string>): string {
  const countErrors = (isRecovered: boolean): string => {
    const asked = [...answers].filter(([recovery]) => recovery.isRecovered === isRecovered);
    return `${asked.filter(([, answer]) => isClearYes(answer) !== isRecovered).length} of ${asked.length}`;
  };
  return [
    ...[...answers].map(([{ title }, answer]) => `${title}: ${JSON.stringify(answer)}`),
    `Unfinished tasks that complete: ${countErrors(false)}`,
    `Recovered tasks that fail: ${countErrors(true)}`,
  ].join('\n');
}
