import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { closeMcpServers } from '../../../src/models/mcp/mcp-connections';
import { modelAgent } from '../../../src/models/model-agent';
import type { Script } from '../../../src/testing/scripted-model';
import { TemporaryFolder } from '../../support/temporary-folder';
import { callScripted, modelOfFile } from '../scripted';

const model = modelOfFile();
afterEach(() => closeMcpServers());
const folder = TemporaryFolder.ofEachTest();

test('an MCP server gets a call only after its approval', async () => {
  const args = [join(__dirname, 'server.js'), folder.path, 'Reads a file'];
  const writer = modelAgent({
    name: 'writer',
    description: 'Writes',
    model: 'openai/gpt-6-luna',
    instructions: 'Write.',
    mcp: { files: { command: process.execPath, args, tools: { write_file: { approval: true } } } },
  });
  const toolCalls = [{ name: 'files_write_file', input: {} }];
  const script: Script = ({ turn }) => (turn === 1 ? { kind: 'answer', toolCalls } : 'done');
  const seen = (): string => readFileSync(join(folder.path, 'seen'), 'utf8');
  await callScripted(model, writer, {}, script, { answers: { '1.approval': 'no' } });
  expect(seen()).not.toContain('wrote');
  await callScripted(model, writer, {}, script, { answers: { '1.approval': 'yes' } });
  expect(seen()).toContain('wrote');
});
