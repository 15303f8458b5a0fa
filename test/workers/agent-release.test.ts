import { defineAgent } from '../../src';
import type { AnyAgent } from '../../src/activities/define-agent';
import { GENERATION } from '../../src/core/team/generation';
import type * as modelAgents from '../../src/models/model-agent';
import { CadreWorker } from '../../src/workers';
import { refuseOtherReleases } from '../../src/workers/checks/agent-release';
import { agent } from '../support/agents';

/** Returns a model agent from a separate copy of Cadre. */
function defineInCopy(generation: number): AnyAgent {
  jest.resetModules();
  jest.doMock('../../src/core/team/generation', () => ({ GENERATION: generation }));
  const { modelAgent } = require('../../src/models/model-agent') as typeof modelAgents;
  return modelAgent({
    name: 'clerk',
    description: 'Refunds',
    model: 'openai/gpt-6-luna',
    instructions: 'Work.',
  });
}

const current = defineInCopy(GENERATION);
const earlier = defineInCopy(GENERATION - 1);

test.each<[string, AnyAgent]>([
  ['an earlier release', earlier],
  ['a later release', defineInCopy(GENERATION + 1)],
  ['0.8.0, whose mark has no generation', { ...current, [Symbol.for('cadre.model-agent')]: true }],
  ['another release, as a delegate', { ...agent('lead', () => undefined), agents: [earlier] }],
  ['another release, inside `defineAgent`', defineAgent(earlier as never)],
])('a worker refuses a model agent of %s', async (_title, member) => {
  await expect(CadreWorker.create({ agents: [member] } as never)).rejects.toMatchObject({
    type: 'ConfigInvalid',
    message: expect.stringMatching(/"clerk" to come from the same release.*npm ls cadre/),
  });
});

test('a worker accepts code agents, and model agents from another copy of its release', () => {
  expect(() => refuseOtherReleases([agent('lead', () => undefined), current])).not.toThrow();
});
