import { readChatRequest } from '../../../src/features/thread/http/chat-request';
import { recordOutput } from '../../../src/models/tools/tool-output';
import type { AiTool } from '../../../src/models/tools/tool-types';

const nest = (levels: number): string => '['.repeat(levels) + ']'.repeat(levels);
const record = (output: unknown) => recordOutput({} as AiTool, { toolCallId: 'c1', input: {}, output });

test("a tool's result has at most 500 levels", async () => {
  expect(JSON.stringify((await record(JSON.parse(nest(500)))).output)).toBe(nest(500));
  for (const levels of [501, 100_000])
    await expect(record(JSON.parse(nest(levels)))).rejects.toThrow(/has run.*500 levels/);
});

test('a circular result does not count as deep', async () => {
  const output: Record<string, unknown> = {};
  output['self'] = output;
  expect(await record(output)).toEqual({ output: { self: null } });
});

test("a browser's result that is nested too deeply becomes the tool's error", async () => {
  const part = `{"type":"tool-read","toolCallId":"c1","state":"output-available","input":{},"output":${nest(100_000)}}`;
  const request = new Request('http://app.test/api/chat', {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: `{"id":"chat","messages":[{"id":"answer","role":"assistant","parts":[${part}]}]}`,
  });
  expect(await readChatRequest(request, { maxMessageBytes: 1e6, maxRequestBytes: 1e6 })).toMatchObject({
    parts: [{ state: 'output-error', errorText: expect.stringContaining('500 levels') as string }],
  });
});
