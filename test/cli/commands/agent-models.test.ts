import type { Finding } from '../../../src/cli/commands/doctor/finding';
import { checkAgentModels } from '../../../src/cli/commands/doctor/model';
import { modelAgent } from '../../../src/models/model-agent';
import { loadEnvFile } from '../../../src/util/env/env-file';
import { agent } from '../../support/agents';
import { TemporaryFolder } from '../../support/temporary-folder';

const folder = TemporaryFolder.ofEachTest();
afterEach(() => jest.restoreAllMocks());

test('the doctor names model agents without a key or a model, and the unread .env', async () => {
  jest.replaceProperty(process, 'env', { OPENAI_API_KEY: 'any' });
  const file = folder.write('.env', 'ANTHROPIC_API_KEY=any');
  loadEnvFile(folder.path);
  const common = { description: 'Answers', instructions: 'Answer.' };
  const agents = [
    agent('plain', () => null),
    modelAgent({ ...common, name: 'keyed', model: 'openai/a' }),
    modelAgent({ ...common, name: 'keyless', model: 'anthropic/a' }),
    modelAgent({ ...common, name: 'unset' }),
  ];
  const findings: Finding[] = [];
  await checkAgentModels(agents, (finding) => findings.push(finding));
  expect(findings.map(({ kind, message }) => `${kind} ${message}`)).toEqual([
    expect.stringMatching(/^ok keyed: /),
    expect.stringMatching(/^failed keyless: Expected ANTHROPIC_API_KEY/),
    expect.stringMatching(/^failed unset: .*CADRE_MODEL is not set.* disables it$/),
  ]);
  expect(findings[1]?.message).toContain(file);
});
