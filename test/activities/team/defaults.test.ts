import { defineTeam } from '../../../src';
import { resolveDefaults } from '../../../src/activities/team/defaults';
import { loadConfig, resolveConfig, workerOptions } from '../../../src/assembly/config';
import { researchTeam } from '../../../src/features/research/worker/research-team';
import { callAgent, callTask } from '../../../src/testing';
import { makeComplaint, makeSupport } from './shop';

const support = makeSupport({ order: { trusted: true } });
const parts = { agents: [support], tasks: [makeComplaint(support)] };
const team = defineTeam(parts);
const load = (config: object) => workerOptions(resolveConfig(config, __dirname));

afterEach(() => jest.restoreAllMocks());

test.each<[string, Omit<ReturnType<typeof load>, 'cadre'>, string[]]>([
  ['plain agents and tasks', parts, ['trust', 'knowledge', 'leadership']],
  ['a plain configuration', load(parts), ['trust', 'knowledge']],
  ['only the agents of a team', { agents: team.agents }, ['leadership']],
  ['plain tasks', { ...parts, agents: team.agents, leadership: 'server' }, ['knowledge']],
  ['a team', load(team), []],
  ['a team with a lease', load({ ...team, lease: '5 s' }), []],
  ['a team with the embedded agents', load({ ...team, embedded: true }), []],
  ['no configuration', workerOptions(loadConfig(undefined, __dirname)), []],
  ['the research team with a model', { agents: researchTeam('openai/gpt-6-luna') }, []],
])('the deprecated defaults of a worker with %s are resolved', (_name, options, expected) => {
  const defaults = Object.entries(resolveDefaults(options, options.leadership === undefined));
  expect(defaults.filter(([, value]) => value === 'deprecated').map(([field]) => field)).toEqual(expected);
});

test('the helpers for tests warn once of deprecated defaults, and never for a team', async () => {
  const warn = jest.spyOn(process, 'emitWarning').mockImplementation(() => undefined);
  await callTask('complaint', {}, { config: team });
  for (const member of team.agents) await callAgent(member, 'Broken');
  expect(warn).not.toHaveBeenCalled();
  await callAgent(support, 'Broken');
  await callTask('complaint', {}, { config: parts });
  expect(warn.mock.calls).toEqual([
    [expect.stringMatching(/write tool.*callAgent.*defineTeam/), { code: 'CADRE_DEPRECATED_DEFAULTS' }],
  ]);
});
