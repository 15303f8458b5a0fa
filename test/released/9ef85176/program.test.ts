// Runs programs of the release that need no Temporal server.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { bubblewrap, defineTeam, localFolder, modelAgent, openFolder, storeFolder } from 'cadre';
import { localFolder as localFolderOfClient, openArtifacts } from 'cadre/client';
import { researchTeam } from 'cadre/research';
import { TemporaryFolder } from '../../support/temporary-folder';
import { Commands } from '../commands';
import { Results } from '../results';
import { cleanEnvironment } from '../serving';
import commands from './commands.json';

const data = new TemporaryFolder();
const menu = new TemporaryFolder();
const results = new Results(join(__dirname, 'program-results.json'));

afterAll(() => {
  results.close();
  data.remove();
  menu.remove();
});

test('a team takes the research team and an agent with a sandbox', () => {
  const coder = modelAgent({
    name: 'coder',
    description: 'Fixes a bug',
    model: 'openai/gpt-6-luna',
    instructions: 'Fix the bug.',
    workspace: { sandbox: bubblewrap({ memoryMiB: 512 }), setup: 'true', timeLimit: '5 minutes' },
  });
  const { agents } = defineTeam({ agents: [...researchTeam(), coder] });
  const names = agents.map(({ name }) => name);
  expect(results.problems('team', names)).toEqual([]);
});

test('a stored folder has the same entries and content', async () => {
  writeFileSync(join(menu.path, 'soup.txt'), 'Soup\n');
  const artifacts = openArtifacts({ CADRE_DATA: data.path });
  const stored = await storeFolder(artifacts, menu.path);
  const opened = await openFolder(artifacts, stored);
  expect(results.problems('folder', [stored, opened.entries])).toEqual([]);
  expect(String(await opened.read('soup.txt'))).toBe('Soup\n');
  expect(localFolderOfClient(menu.path)).toEqual(localFolder(menu.path));
});

test('each command of the release still has its options', async () => {
  const cli = new Commands(data.path, cleanEnvironment(), []);
  try {
    expect(await cli.missingOptions(commands)).toEqual([]);
  } finally {
    await cli.close();
  }
});
