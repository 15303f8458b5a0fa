import { modelAgent } from '../../src';
import { FileArtifactStore } from '../../src/storage/artifact-store';
import { ScriptedModel, callAgent } from '../../src/testing';
import { shoot, tools } from '../models/pictures/screen';
import { TemporaryFolder } from '../support/temporary-folder';
import { measureRetained } from './retained-bytes';

const PICTURE_BYTES = 200_000;
/** After each of these numbers of screenshots, a request has 11 of them, and the step has 20 in memory. */
const [FEW, MANY] = [22, 66];

const folder = TemporaryFolder.ofEachTest();

test.each([
  ['a step with a read tool', 'read', 1],
  ['a step with a write tool', 'write', 1],
  ['a retried step', 'read', 3],
] as const)(
  '%s keeps only its newest pictures',
  async (_name, effect, attempts) => {
    // With three attempts, each measured request is the first one of its attempt.
    const outages = new Set(attempts === 1 ? [] : [FEW, MANY]);
    const retained: number[] = [];
    const model = ScriptedModel.imitate('openai/gpt-6-luna', async ({ turn }) => {
      const count = turn - 1;
      if (outages.delete(count)) return { kind: 'error', status: 503 };
      if (count === FEW || count === MANY) retained.push(await measureRetained());
      return count < MANY ? shoot({ label: `s${turn}`, bytes: PICTURE_BYTES }) : 'done';
    });
    const agent = modelAgent({
      name: 'desk',
      description: 'Helps',
      instructions: 'Look.',
      maxSteps: 100,
      model,
      tools: { screen_shot: { ...tools.screen_shot, effect, trusted: true } },
    });
    const artifacts = new FileArtifactStore(folder.path);

    for (let attempt = 1; attempt < attempts; attempt += 1)
      await expect(callAgent(agent, 'Go', { artifacts, attempt })).rejects.toThrow('503');
    await callAgent(agent, 'Go', { artifacts, attempt: attempts });

    const [few = NaN, many = NaN] = retained;
    expect(many - few).toBeLessThan((MANY - FEW) * PICTURE_BYTES);
  },
  120_000,
);
