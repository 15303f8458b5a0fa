/** Tools that take screenshots, and the pictures that a model has got. */
import { join } from 'node:path';
import { tool } from 'ai';
import { z } from 'zod';
import type { McpServers } from '../../../src/models/mcp/mcp-server';
import type { ScriptedReply, ScriptedRequest } from '../../../src/testing/scripted-model';
import { png } from './png';

export const mcp: McpServers = {
  screen: {
    command: process.execPath,
    args: [join(__dirname, 'server.js')],
    tools: { shot: { effect: 'read' } },
  },
};

/** An ordinary tool with the name and the result of the server's. */
export const tools = {
  screen_shot: {
    ...tool({
      inputSchema: z.object({ label: z.string().optional(), bytes: z.number().optional() }),
      execute: ({ label, bytes }) => png(label, bytes),
      toModelOutput: ({ output }) => ({
        type: 'content',
        value: [
          { type: 'text', text: 'The login page' },
          { type: 'image-data', mediaType: 'image/png', data: output },
        ],
      }),
    }),
    effect: 'read',
  },
} as const;

export function shoot(...inputs: object[]): ScriptedReply {
  return { kind: 'answer', toolCalls: inputs.map((input) => ({ name: 'screen_shot', input })) };
}

/** Returns the role of the message and the label of each picture, such as `tool a`. */
export function listPictures({ messages }: ScriptedRequest): string[] {
  return messages.flatMap(({ role, files = [] }) =>
    files.map(({ data = [] }) => `${role} ${Buffer.from(data).toString('latin1', 24, 200).split('.')[1]}`),
  );
}

export function readTexts({ messages }: ScriptedRequest): string {
  return messages.map(({ text }) => text).join('\n');
}

/** Matches the base64 of any PNG. */
export const BASE64 = /iVBORw0KGgo/;
