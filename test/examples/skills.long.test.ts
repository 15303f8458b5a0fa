import { join } from 'node:path';
import { localFolder } from 'cadre';
import { callTask } from 'cadre/testing';
import config from '../../examples/skills/cadre.config';
import { modelOfFile } from '../models/scripted';
import { ROOT } from '../support/cli';

process.env['CADRE_MODEL'] = 'openai/gpt-6-luna';
const model = modelOfFile();

test('the prompt has the descriptions of all skills, and the model reads the text of one', async () => {
  const read = { name: 'read_file', input: { path: 'release-notes/SKILL.md' } };
  model.becomes(({ turn }) => (turn === 1 ? { kind: 'answer', toolCalls: [read] } : 'Notes'));
  const skills = localFolder(join(ROOT, 'examples', 'skills', 'skills'));
  expect(await callTask('write', { request: 'Notes for 2.1', skills }, { config })).toBe('Notes');
  const [first, second] = model.calls.map(({ request }) => JSON.stringify(request.body));
  expect(first).toContain('- incident-report/SKILL.md: Writes the report of an outage.');
  expect(first).toContain('- release-notes/SKILL.md: Writes release notes.');
  expect(first).not.toContain('Group the changes');
  expect(second).toContain('Group the changes');
  expect(second).not.toContain('Start with the impact');
});
