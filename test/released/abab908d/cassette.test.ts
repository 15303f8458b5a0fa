// Upgrades and replays a cassette that the release has recorded.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Cassette, callAgent } from 'cadre/testing';
import { TemporaryFolder } from '../../support/temporary-folder';
import { auditor, clerk, concierge } from './team/agents';

const folder = new TemporaryFolder();
const path = folder.write('cassette.json', readFileSync(join(__dirname, 'cassette.json'), 'utf8'));
const environment = { ...process.env };

afterAll(() => {
  process.env = environment;
  folder.remove();
});

test('a cassette of the release answers all calls, with thinking blocks and a last allowed call', async () => {
  for (const mode of ['upgrade', 'replay'] as const) {
    const cassette = await Cassette.open(path, { mode });
    Object.assign(process.env, {
      ANTHROPIC_API_KEY: 'key-for-tests',
      ANTHROPIC_BASE_URL: cassette.anthropic,
      OPENAI_API_KEY: 'key-for-tests',
      OPENAI_BASE_URL: cassette.openai,
      EFFECTS: join(folder.path, 'effects.log'),
    });
    try {
      const called = [await callAgent(clerk, 'guest:taped'), await callAgent(concierge, 'guest:taped')];
      expect(called.map(({ output }) => output)).toEqual(['clerk served taped', 'concierge served taped']);
      // The auditor has written before its limit, so its recorded answer no longer completes the step.
      await expect(callAgent(auditor, 'guest:taped')).rejects.toThrow(
        /stopped at its step limit after a write\. The answer was: .*taped/,
      );
    } finally {
      await cassette.close();
    }
  }
});
