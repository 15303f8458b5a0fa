/** Finds the first difference of two requests, and names the part of the user's program that has caused it. */
import { valueAt } from '../../core/values/json';
import { type Difference, firstDifference } from './difference';
import type { RecordedRequest } from './exchange';
import { isAnswer, readMessages } from './supplied';

export interface Change {
  /** The part in words, such as `the instructions` or `the tool search`. */
  readonly part: string;
  readonly difference: Difference;
}

const OUTPUT = 'the output schema';
const INSTRUCTIONS = 'the instructions';
/** These fields come before the messages, since the instructions repeat the output schema. */
const FIRST_FIELDS: Readonly<Record<string, string>> = {
  model: 'the model',
  tools: 'the tools',
  response_format: OUTPUT,
  'text.format': OUTPUT,
  'output_config.format': OUTPUT,
  system: INSTRUCTIONS,
  instructions: INSTRUCTIONS,
};

/** Returns undefined if the requests are equal. */
export function findChange(recorded: RecordedRequest, asked: RecordedRequest): Change | undefined {
  const ofTarget = firstDifference({ ...recorded, body: null }, { ...asked, body: null });
  if (ofTarget !== undefined) return { part: 'the provider or its API', difference: ofTarget };
  for (const [field, part] of Object.entries(FIRST_FIELDS)) {
    const path = field.split('.');
    const difference = firstDifference(valueAt(recorded.body, path), valueAt(asked.body, path), field);
    if (difference === undefined) continue;
    return { part: nameTool(difference.at, recorded.body, asked.body) ?? part, difference };
  }
  const difference = firstDifference(recorded.body, asked.body);
  return difference && { part: nameOtherPart(difference.at, recorded.body, asked.body), difference };
}

/** Returns undefined unless both requests have the same tool at the path `at`. */
function nameTool(at: string, ...bodies: unknown[]): string | undefined {
  const [, index] = /^tools\[(\d+)\]/.exec(at) ?? [];
  const [recorded, asked] = bodies.map((body) => {
    const tool: unknown = [valueAt(body, ['tools'])].flat()[Number(index)];
    return valueAt(tool, ['name']) ?? valueAt(tool, ['function', 'name']);
  });
  return typeof asked === 'string' && asked === recorded ? `the tool ${asked}` : undefined;
}

function nameOtherPart(at: string, recorded: unknown, asked: unknown): string {
  const [, index] = /^(?:messages|input)\[(\d+)\]/.exec(at) ?? [];
  if (index === undefined) return at === '' || at === 'input' ? 'the input' : `the setting ${at}`;
  const messages = [asked, recorded].map((body) => readMessages(body).messages[Number(index)]);
  const roles = messages.map((message) => valueAt(message, ['role']));
  if (roles.includes('system') || roles.includes('developer')) return INSTRUCTIONS;
  if (messages.includes(undefined)) return 'the number of messages';
  const [message] = messages;
  if (isToolResult(message)) return 'the result of a tool';
  return isAnswer(message) ? 'an earlier answer' : 'the input or a message';
}

function isToolResult(message: unknown): boolean {
  const types = [message, valueAt(message, ['content'])].flat().map((one) => valueAt(one, ['type']));
  return (
    valueAt(message, ['role']) === 'tool' ||
    types.includes('function_call_output') ||
    types.includes('tool_result')
  );
}
