/** The APIs of providers that a scripted model implements. */
import { anthropicBody, anthropicError, anthropicEvents, parseAnthropic } from './anthropic';
import { openaiBody, openaiError, openaiEvents, parseOpenai } from './openai';
import type { WholeAnswer } from './reply';
import type { ParsedRequest, WireFormat } from './request';
import { parseResponses, responsesBody, responsesEvents } from './responses';

export interface Wire {
  readonly format: WireFormat;
  readonly path: string;
  readonly parse: (body: Readonly<Record<string, unknown>>) => ParsedRequest;
  readonly body: (answer: WholeAnswer, body: Readonly<Record<string, unknown>>) => string;
  readonly events: (answer: WholeAnswer, body: Readonly<Record<string, unknown>>) => string[];
  readonly error: (status: number, message: string) => string;
}

const WIRES: readonly Wire[] = [
  {
    format: 'openai',
    path: '/responses',
    parse: parseResponses,
    body: responsesBody,
    events: responsesEvents,
    error: openaiError,
  },
  {
    format: 'openai',
    path: '/chat/completions',
    parse: parseOpenai,
    body: openaiBody,
    events: openaiEvents,
    error: openaiError,
  },
  {
    format: 'anthropic',
    path: '/messages',
    parse: parseAnthropic,
    body: anthropicBody,
    events: anthropicEvents,
    error: anthropicError,
  },
];

export function findWire(path: string): Wire | undefined {
  return WIRES.find((one) => path.endsWith(one.path));
}
