import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { APICallError } from 'ai';
import { MockLanguageModelV3 } from 'ai/test';
import { unzipSync, zipSync } from 'fflate';
import { z } from 'zod';
import { defineTask, file, modelAgent } from '../../../src';
import { refuseFiles } from '../../../src/features/thread/worker/refuse-files';
import { storeFile } from '../../../src/storage/store-file';
import { callTask } from '../../../src/testing';
import { MemoryArtifacts } from '../../../src/testing/memory-artifacts';
import { modelOfFile } from '../scripted';
import { withFileContents, withNativeDocuments } from '../../../src/models/prompts/file-parts';

const model = modelOfFile();
const artifacts = new MemoryArtifacts();
const fixture = (name: string) => readFileSync(join(__dirname, '../../features/batch/client/fixtures', name));
const common = { name: 'desk', description: 'Reads', model: 'openai/gpt-6-luna', instructions: 'Read.' };

function workbook(rows: string): File {
  const sheet = Buffer.from(`<worksheet><sheetData>${rows}</sheetData></worksheet>`);
  const parts = Object.entries(unzipSync(fixture('orders.xlsx'))).map(([path, part]) => [
    path,
    /sheet\d+\.xml$/.test(path) ? sheet : part,
  ]);
  return new File([Buffer.from(zipSync(Object.fromEntries(parts)))], 'stock');
}

test.each([
  ['TypeScript', new File(['const a = "Käse";'], 'a.ts', { type: 'video/mp2t' }), 'const a = "Käse";'],
  [
    'a workbook',
    workbook('<row r="1"><c r="A1" t="inlineStr"><is><t>Käse, alt</t></is></c><c r="B1"><v>12</v></c></row>'),
    '"Käse, alt",12',
  ],
  ['a Word document', new File([fixture('lease.docx')], 'lease.docx'), 'The rent is 900 a month.'],
])('%s reaches the model as text', async (_name, upload, text) => {
  const stored = await storeFile(artifacts, upload);
  expect(await refuseFiles(modelAgent(common), [stored], artifacts)).toBeUndefined();
  const input = z.object({ upload: file({ accept: [stored.mediaType] }) });
  const desk = modelAgent({ ...common, input });
  const task = defineTask({
    name: 'read',
    description: 'Reads',
    input,
    run: (one, { call }) => call(desk, one),
  });
  model.becomes(({ messages }) => messages[0]?.text ?? '');
  expect(await callTask('read', { upload }, { config: { agents: [desk], tasks: [task] } })).toContain(text);
});

test('Bedrock gets the document itself, and the next model of the list gets its text', async () => {
  const bedrock = new MockLanguageModelV3({
    provider: 'amazon-bedrock',
    doGenerate: () =>
      Promise.reject(new APICallError({ message: 'Down', url: '', requestBodyValues: {}, statusCode: 503 })),
  });
  const content = fixture('lease.docx');
  const upload = new File([content], 'lease.docx');
  const { mediaType } = await storeFile(artifacts, upload);
  const input = z.object({ upload: file({ accept: [mediaType] }) });
  const desk = modelAgent({ ...common, model: [bedrock, common.model], input });
  const task = defineTask({
    name: 'read',
    description: 'Reads',
    input,
    run: (one, { call }) => call(desk, one),
  });
  model.becomes(({ messages }) => messages[0]?.text ?? '');
  expect(await callTask('read', { upload }, { config: { agents: [desk], tasks: [task] } })).toContain(
    'The rent is 900 a month.',
  );
  expect(bedrock.doGenerateCalls[0]?.prompt.at(-1)?.content.at(-1)).toEqual({
    type: 'file',
    filename: 'lease.docx',
    mediaType,
    data: content.toString('base64'),
  });
});

test('Bedrock gets the text of a document that a hook has changed, and not the original', async () => {
  const stored = await storeFile(artifacts, new File([fixture('lease.docx')], 'lease.docx'));
  const [message] = await withFileContents([{ role: 'user', content: [stored] }], artifacts);
  const masked = { type: 'file', mediaType: 'text/plain', data: btoa('[hidden]') } as const;
  const content = [{ ...(message?.content[0] as object), ...masked }];
  const { prompt } = await withNativeDocuments(
    { prompt: [{ role: 'user', content }] },
    'amazon-bedrock',
    artifacts,
  );
  expect(prompt[0]?.content).toEqual([{ ...masked, filename: 'lease.docx' }]);
});

test('a video keeps its type', async () => {
  const packet = Buffer.concat([Buffer.from('474000100000b00d', 'hex'), Buffer.alloc(180, 0xff)]);
  expect(await storeFile(artifacts, new File([packet], 'a.ts', { type: 'video/mp2t' }))).toMatchObject({
    mediaType: 'video/mp2t',
  });
});

test.each([
  ['more than 5000000 cells', '<row r="1048576"><c r="XFD1048576"><v>1</v></c></row>'],
  ['more than the limit of 8 MB', ' '.repeat(8 * 1024 * 1024)],
])('a workbook with %s is refused', async (reason, rows) => {
  const stored = await storeFile(artifacts, workbook(rows));
  expect((await refuseFiles(modelAgent(common), [stored], artifacts))?.message).toContain(reason);
});
