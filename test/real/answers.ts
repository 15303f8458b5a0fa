/**
 * Reads the answers of Chat Completions, Responses and Anthropic's Messages. It shares no code with Cadre or the AI SDK,
 * so that the tests can check their token counts.
 */

export interface Tokens {
  readonly inputTokens: number;
  readonly outputTokens: number;
}

interface Usage {
  readonly prompt_tokens?: number;
  readonly completion_tokens?: number;
  readonly input_tokens?: number;
  readonly output_tokens?: number;
  readonly cache_read_input_tokens?: number;
  readonly cache_creation_input_tokens?: number;
}

interface Choice {
  readonly delta?: {
    readonly content?: string | null;
    readonly tool_calls?: readonly {
      readonly function: { readonly name: string; readonly arguments: string };
    }[];
  };
  readonly finish_reason?: string | null;
}

/** A whole answer, or one event of a stream. */
export interface AnswerEvent {
  readonly type?: string;
  readonly usage?: Usage | null;
  readonly response?: { readonly usage?: Usage | null };
  readonly message?: { readonly usage?: Usage };
  readonly delta?: string | { readonly text?: string };
  readonly choices?: readonly Choice[];
}

/** Parses a JSON body or a server-sent event. Returns an empty event for other text, such as `[DONE]`. */
export function parseEvent(text: string): AnswerEvent {
  const json = /^data: ?(.*)/m.exec(text)?.[1] ?? text;
  return json.trimStart().startsWith('{') ? (JSON.parse(json) as AnswerEvent) : {};
}

/** Returns the text that an event adds to a streamed answer. */
export function readText({ type, delta, choices }: AnswerEvent): string {
  if (typeof delta === 'string') return type === 'response.output_text.delta' ? delta : '';
  return delta?.text ?? choices?.[0]?.delta?.content ?? '';
}

/** Returns the tokens that the server has reported for one answer. */
export function countTokens(events: readonly AnswerEvent[]): Tokens {
  const reports = events.map(({ usage, response, message }) => usage ?? response?.usage ?? message?.usage);
  const latest = (field: keyof Usage): number =>
    reports.map((usage) => usage?.[field]).findLast((count) => typeof count === 'number') ?? 0;
  // Only Anthropic counts cached tokens separately.
  const cached = latest('cache_read_input_tokens') + latest('cache_creation_input_tokens');
  return {
    inputTokens: latest('prompt_tokens') + latest('input_tokens') + cached,
    outputTokens: latest('completion_tokens') + latest('output_tokens'),
  };
}
