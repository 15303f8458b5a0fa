// `generate` gets output that the server cannot parse, and its step is retried.
import { z } from 'zod';
import { defineAgent } from '../../src/activities/define-agent';
import { generate } from '../../src/models/generate';
import { FileArtifactStore } from '../../src/storage/artifact-store';
import { callAgent } from '../../src/testing/call-agent';
import { type Script, ScriptedModel } from '../../src/testing/scripted-model';
import { TemporaryFolder } from '../support/temporary-folder';

const folder = TemporaryFolder.ofEachTest();
const error = { code: 500, message: 'Failed to parse input at pos 22', type: 'server_error' };
const UNPARSABLE = { kind: 'raw', status: 500, body: JSON.stringify({ error }) } as const;
const ONE = JSON.stringify({ text: 'One.' });
const TWO = JSON.stringify({ text: 'Two.' });

const writer = defineAgent({
  name: 'writer',
  description: 'Writes',
  input: z.object({}),
  output: z.string(),
  act: async (_input, context) => {
    const output = z.object({ text: z.string() });
    return (await generate(context, { model: 'compatible/any', system: 'Write.', prompt: 'A word.', output }))
      .text;
  },
});

/** Returns the output or the failure of an attempt, and the number of its requests. */
async function runAttempt(attempt: number, script: Script, resolutions = 0) {
  const server = await ScriptedModel.start(script);
  process.env['CADRE_MODEL_URL'] = server.url;
  const artifacts = new FileArtifactStore(folder.path);
  const result = await callAgent(writer, {}, { artifacts, attempt, resolutions }).then(
    ({ output }) => output,
    (failure: unknown) => failure,
  );
  await server.close();
  return { result, requests: server.calls.length };
}

test('a retry gets the repaired answer of `generate` from its record', async () => {
  expect(await runAttempt(1, ({ call }) => (call === 1 ? UNPARSABLE : ONE))).toEqual({
    result: 'One.',
    requests: 2,
  });
  expect(await runAttempt(2, () => TWO)).toEqual({ result: 'One.', requests: 0 });
  expect(await runAttempt(3, () => TWO, 1)).toEqual({ result: 'One.', requests: 0 });
});

test('a person who retries after three such outputs gets a new answer', async () => {
  expect(await runAttempt(1, () => UNPARSABLE)).toMatchObject({
    result: { type: 'ModelOutputInvalid' },
    requests: 3,
  });
  expect(await runAttempt(2, () => TWO, 1)).toEqual({ result: 'Two.', requests: 1 });
});
