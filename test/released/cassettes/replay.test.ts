// Replays the cassettes that each release has recorded.
import { readFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import * as cadre from 'cadre';
import * as client from 'cadre/client';
import * as testing from 'cadre/testing';
import * as source from '../../../src';
import * as sourceTesting from '../../../src/testing';
import { IS_LONG } from '../../support/long-test';
import { SOAK } from '../../support/size';
import { replayScenario } from './play-scenario';
import { RELEASES, listScenarios } from './scenarios';

type Scenario = ReturnType<typeof listScenarios>[number];

/** Since 0.2.0, these requests offer other tools. Never add another one. */
const RECORD_AGAIN = /^0\.1\.0: (last call|output with tools, compatible)/;
/** Scenarios that start a server or a process. They are not replayed after their upgrade. */
const SLOW = /^(chat|voters|planner on a server|delegate that is replaced|MCP)/;
/** The oldest and the newest release whose cassettes need an upgrade. CI leaves out those between them. */
const OLDEST_AND_NEWEST = ['0.1.0', 'b54783c7'];
/** The releases whose cassettes are also replayed after their upgrade. */
const REPLAYED_AGAIN: readonly string[] = SOAK ? RELEASES : OLDEST_AND_NEWEST;
/** The position of 0.8.0, whose cassettes are the first that need no upgrade. */
const FIRST_EXACT = RELEASES.indexOf('8f14125f');

function replay(scenario: Scenario, text = '', mode = 'replay'): Promise<{ misses: string[]; text: string }> {
  // The build loads the MCP client with `import()`, which Jest cannot run.
  const isMcp = scenario.title.startsWith('MCP');
  const entries = isMcp ? { cadre: source, testing: sourceTesting } : { cadre, testing };
  return replayScenario({ ...entries, client }, scenario, text, mode);
}

function readCassettes(release: string): Record<string, string> {
  return JSON.parse(gunzipSync(readFileSync(join(__dirname, `${release}.json.gz`))).toString());
}

test('each file of a release is replayed', () => {
  const files = readdirSync(__dirname).filter((name) => /^[\w.]+\.json\.gz$/.test(name));
  expect(files.toSorted()).toEqual(RELEASES.map((release) => `${release}.json.gz`).toSorted());
});

describe.each(RELEASES.slice(FIRST_EXACT))('a cassette of %s', (release) => {
  const cassettes = readCassettes(release);
  test.each(listScenarios(release))('replays: $title', async (scenario) => {
    expect((await replay(scenario, cassettes[scenario.title])).misses).toEqual([]);
  });
});

describe.each(IS_LONG ? RELEASES.slice(0, FIRST_EXACT) : OLDEST_AND_NEWEST)('a cassette of %s', (release) => {
  const cassettes = readCassettes(release);
  const scenarios = listScenarios(release).filter(({ title }) => !RECORD_AGAIN.test(`${release}: ${title}`));
  test.each(scenarios)('upgrades: $title', async (scenario) => {
    const upgraded = await replay(scenario, cassettes[scenario.title], 'upgrade');
    expect(upgraded.misses).toEqual([]);
    if (REPLAYED_AGAIN.includes(release) && !SLOW.test(scenario.title))
      expect(await replay(scenario, upgraded.text)).toEqual(upgraded);
  });
});

describe.each(OLDEST_AND_NEWEST)('an upgraded cassette of %s', (release) => {
  const titles = /^(tools|repaired output|file tools),/;
  const scenarios = listScenarios(release).filter(({ title }) => titles.test(title));
  test.each(scenarios)('notices changed instructions: $title', async (scenario) => {
    const upgraded = await replay(scenario, readCassettes(release)[scenario.title], 'upgrade');
    expect(upgraded.misses).toEqual([]);
    const changed = await replay(scenario, upgraded.text.replaceAll('Help.', 'Serve.'));
    expect(changed.misses).toContainEqual(expect.stringContaining('does not have this request'));
  });
});
