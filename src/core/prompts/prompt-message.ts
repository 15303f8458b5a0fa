/** A message that a model was sent. It has neither the bytes of files nor options for the provider. */
export interface PromptMessage {
  readonly role: 'system' | 'user' | 'assistant' | 'tool';
  readonly content: readonly PromptPart[];
}

export type PromptPart =
  | { readonly type: 'text' | 'reasoning'; readonly text: string }
  /** `url` has no credentials and no query. `bytes` is absent if the provider fetches the file. */
  | {
      readonly type: 'file';
      readonly mediaType: string;
      readonly name?: string;
      readonly bytes?: number;
      readonly url?: string;
    }
  | { readonly type: 'tool-call'; readonly tool: string; readonly id: string; readonly input: unknown }
  | {
      readonly type: 'tool-result';
      readonly tool: string;
      readonly id: string;
      readonly output: unknown;
      readonly failed?: true;
    };

/** Returns the number of messages at the start of `prompt` that `before` also starts with. */
export function sharedLength(prompt: readonly PromptMessage[], before: readonly PromptMessage[]): number {
  const differs = (message: PromptMessage, index: number): boolean =>
    message !== before[index] && JSON.stringify(message) !== JSON.stringify(before[index]);
  const index = prompt.findIndex(differs);
  return index < 0 ? prompt.length : index;
}
