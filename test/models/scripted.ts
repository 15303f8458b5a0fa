import { callAgent, type CallOptions, type CallResult } from '../../src/testing/call-agent';
import type { Agent } from '../../src/activities/define-agent';
import { ScriptedModel } from '../../src/testing/scripted-model';
import type { Script } from '../../src/testing/scripted-model';

const KEY = 'key-of-the-scripted-model';

/** Starts the scripted model of these tests. The base URLs of all providers point to it. */
export async function startModel({ strict = true } = {}): Promise<ScriptedModel> {
  const model = await ScriptedModel.start(() => 'no script yet', { key: KEY, strict });
  const { url } = model;
  Object.assign(process.env, {
    OPENAI_BASE_URL: url,
    OPENAI_API_KEY: KEY,
    ANTHROPIC_BASE_URL: url,
    ANTHROPIC_API_KEY: KEY,
    GEMINI_BASE_URL: url,
    GEMINI_API_KEY: KEY,
    OPENROUTER_BASE_URL: url,
    OPENROUTER_API_KEY: KEY,
    CADRE_MODEL_URL: url,
    CADRE_MODEL_KEY: KEY,
  });
  return model;
}

/** Part of the scripted model that tests use. */
export type TestModel = Pick<ScriptedModel, 'calls' | 'becomes'>;

/** Starts a model for all tests of a file. Call it outside of tests. */
export function modelOfFile(): TestModel & Pick<ScriptedModel, 'recoveryChecks'> {
  let model: ScriptedModel;
  beforeAll(async () => {
    model = await startModel();
  });
  afterAll(() => model.close());
  return {
    get calls() {
      return model.calls;
    },
    get recoveryChecks() {
      return model.recoveryChecks;
    },
    becomes: (script) => model.becomes(script),
  };
}

/** Runs one attempt of `agent` with a model that answers as in `script`. */
export async function callScripted<Input, Output>(
  model: TestModel,
  agent: Agent<Input, Output>,
  input: Input,
  script: Script,
  options: CallOptions = {},
): Promise<CallResult<Output>> {
  model.becomes(script);
  model.calls.length = 0;
  return callAgent(agent, input, options);
}
