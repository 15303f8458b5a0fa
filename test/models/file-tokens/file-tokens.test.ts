import { join } from 'node:path';
import { deflateSync } from 'node:zlib';
import type { LanguageModelV3FilePart, LanguageModelV3Prompt } from '@ai-sdk/provider';
import { ToolLoopAgent } from 'ai';
import { PromptShortener } from '../../../src/models/call/context-overflow';
import { fileTokens } from '../../../src/models/file-tokens/file-tokens';
import { imageHeader } from '../../../src/models/file-tokens/image-header';
import { imageTokens } from '../../../src/models/file-tokens/image-tokens';
import { pdfSize } from '../../../src/models/file-tokens/pdf-size';
import { modelAgent } from '../../../src/models/model-agent';
import { openModel } from '../../../src/models/providers/providers';
import { FileArtifactStore } from '../../../src/storage/artifact-store';
import { TemporaryFolder } from '../../support/temporary-folder';
import { recordsIn } from '../mcp/records-in';
import { type ObservedCall, observedCall } from '../observed-call';
import { callScripted, modelOfFile } from '../scripted';

const SONNET = 'anthropic/claude-sonnet-5-5';
const model = modelOfFile();
const folder = TemporaryFolder.ofEachTest();

/** Returns the header of a PNG with 1,920 × 1,080 pixels, padded to `length`. */
function png(length: number): Buffer {
  const bytes = Buffer.alloc(length, 'pixels');
  bytes.write('89504e470d0a1a0a0000000d494844520000078000000438', 'hex');
  return bytes;
}

function stream(entries: string, content: string): string {
  return `1 0 obj <<${entries}/Filter/FlateDecode>>\nstream\n${deflateSync(content).toString('latin1')}\nendstream endobj\n`;
}

/** Returns a PDF whose pages are in a compressed object stream. */
function pdf(pages: number, text: string, trailer = ''): Buffer {
  const objects = stream('/Type/ObjStm', '<</Type/Page>>'.repeat(pages));
  return Buffer.from(`%PDF-1.7\n${objects}${stream('', `BT (${text}) Tj ET`)}${trailer}`, 'latin1');
}

const promptWith = (data: LanguageModelV3FilePart['data'], mediaType: string): LanguageModelV3Prompt => [
  { role: 'user', content: [{ type: 'file', mediaType, data, filename: 'scan' }] },
];

async function send(
  name: string,
  data: LanguageModelV3FilePart['data'],
  mediaType: string,
): Promise<ObservedCall> {
  return observedCall(await openModel(name), name, {
    prompt: promptWith(data, mediaType),
    maxOutputTokens: 100,
  });
}

test.each([
  ['image/gif', '47494638396141017b00'],
  ['image/jpeg', 'ffd8ffe1000bffc000110800010001ffc2001108007b0141'],
  ['image/webp', '524946460000000057454250565038580a000000000000004001007a0000'],
  ['image/webp', '52494646000000005745425056503820000000000000009d012a41017b00'],
  ['image/webp', '5249464600000000574542505650384c000000002f40811e00'],
])('the size of an image of type %s is read from its header', (mediaType, hex) => {
  const bytes = Buffer.from(hex, 'hex');
  expect(imageHeader(bytes)).toEqual({ mediaType, width: 321, height: 123 });
  expect(imageHeader(bytes.subarray(0, -2))).toBeUndefined();
});

// Token counts from the providers' documentation and from published measurements.
test.each([
  [SONNET, 1920, 1080, 2768],
  ['amazon-bedrock/us.anthropic.claude-sonnet-5-5', 2356, 1530, 4678],
  ['google/gemini-3.5-flash', 4032, 3024, 1065],
  ['openai/gpt-6-astra', 4032, 3024, 14_364],
  ['openai/gpt-4.1-nano', 1024, 1024, 2520],
  ['openai/gpt-4o-mini', 1024, 1024, 25_501],
  ['azure/gpt-4o', 1024, 1024, 765],
])('the bound for %s at %i × %i pixels is above the real %i tokens', (name, width, height, tokens) => {
  expect(imageTokens(name, { width, height })).toBeGreaterThanOrEqual(tokens);
  expect(imageTokens(name, { width, height })).toBeLessThan(2.5 * tokens);
  expect(imageTokens(name)).toBeGreaterThanOrEqual(imageTokens(name, { width, height }));
});

describe.each([SONNET, 'openai/gpt-6-luna', 'google/gemini-3.5-flash'])('%s', (name) => {
  const lastFiles = (): unknown => model.calls.at(-1)?.request.messages[0]?.files;

  it('gets an image of 2 MB with a reservation below 6,000 tokens, as bytes or base64', async () => {
    const image = png(2_000_000);
    const { reserves, usage } = await send(name, new Uint8Array(image), 'image/png');
    expect(image.equals(model.calls.at(-1)?.request.messages[0]?.files?.[0]?.data as Uint8Array)).toBe(true);
    expect(reserves?.tokens).toBeLessThan(6000);
    expect(reserves?.tokens).toBeGreaterThan(usage?.tokens ?? Infinity);
    expect((await send(name, image.toString('base64'), 'image/png')).reserves).toEqual(reserves);
  });

  it('gets an image by URL with a reservation for the largest image', async () => {
    const url = 'https://example.com/scan.png';
    const { reserves } = await send(name, new URL(url), 'image/png');
    expect(lastFiles()).toEqual([{ mediaType: 'image/*', url }]);
    expect(reserves?.tokens).toBeGreaterThan(imageTokens(name));
  });

  it.each(['image/png', 'application/pdf'])('refuses other bytes as %s', async (mediaType) => {
    await expect(send(name, Buffer.from('plain text'), mediaType)).rejects.toMatchObject({
      type: 'ModelRefused',
    });
  });
});

async function expectPdfReserved(name: string, perPage: number): Promise<void> {
  const data = pdf(10, 'Invoice');
  const { reserves } = await send(name, data, 'application/pdf');
  const named = name.startsWith('google/') ? {} : { name: 'scan' };
  expect(model.calls.at(-1)?.request.messages[0]?.files).toEqual([
    { mediaType: 'application/pdf', ...named, data },
  ]);
  expect(reserves?.tokens).toBeGreaterThan(10 * 3000);
  expect(reserves?.tokens).toBeLessThan(10 * perPage);
}

test.each([
  [SONNET, 7000],
  ['openai/gpt-6-luna', 8000],
  ['google/gemini-3.5-flash', 7000],
])('%s gets a PDF with a reservation for each page', expectPdfReserved);

test('the compressed text of a dense PDF is reserved', () => {
  const data = pdf(1, 'word '.repeat(20_000));
  expect(pdfSize(data)).toEqual({ pages: 1, textBytes: 100_001 });
  expect(fileTokens(SONNET, { mediaType: 'application/pdf', data, inToolResult: false })).toBeGreaterThan(
    100_000,
  );
});

test.each([
  ['is given by URL', {}],
  ['is encrypted', { data: pdf(1, 'a', '<</Encrypt 9 0 R>>') }],
  ['is truncated', { data: pdf(1, 'a').subarray(0, -20) }],
])('a PDF that %s reserves a whole context window', (_case, data) => {
  expect(fileTokens(SONNET, { mediaType: 'application/pdf', inToolResult: false, ...data })).toBe(1_050_000);
});

test('an image in a tool result is reserved as text if the provider may get it as text', () => {
  const file = { mediaType: 'image/png', data: png(300_000), inToolResult: true };
  expect(fileTokens('compatible/any', file)).toBe(400_000);
  expect(fileTokens(SONNET, file)).toBeLessThan(3000);
});

test('a file does not count as text that Ollama has dropped', () => {
  const onShorten = jest.fn();
  const usage = { inputTokens: { total: 100 } } as Parameters<PromptShortener['checkRead']>[2];
  new PromptShortener(onShorten).checkRead(
    'ollama/llava',
    promptWith(png(9000).toString('base64'), 'image/png'),
    usage,
  );
  expect(onShorten).not.toHaveBeenCalled();
});

test('records do not contain the file, and a retry reuses the answer', async () => {
  const artifacts = new FileArtifactStore(join(folder.path, 'store'));
  const kept = recordsIn(artifacts);
  const image = new Uint8Array(png(20_000));
  const agent = new ToolLoopAgent({
    model: SONNET,
    prepareStep: () => ({ messages: [{ role: 'user', content: [{ type: 'image', image }] }] }),
  });
  const viewer = modelAgent({ name: 'viewer', description: 'Views', agent });
  await callScripted(model, viewer, {}, () => 'a lamp', { artifacts });
  expect(kept.join()).toContain('a lamp');
  expect(kept.join().length).toBeLessThan(3000);
  expect((await callScripted(model, viewer, {}, () => 'another', { artifacts })).output).toBe('a lamp');
});
