// The compiler names each setting or tool field that the AI SDK has, and that `sdk-settings.ts` does not classify.
import type * as V6 from 'ai-6';
import type * as V7 from 'ai';
import { modelAgent } from '../../../src';
import type { AGENT_SETTINGS, TIMEOUTS, TOOL_FIELDS } from '../../../src/models/loop/sdk-settings';
import type { MessageFunction } from '../../../src/models/prompts/prompt-functions';

type Fields<Union> = Union extends object ? keyof Union : never;
type None<Names extends never> = Names;
type Differing<Sdk, Table> = Exclude<Fields<Sdk>, keyof Table> | Exclude<keyof Table, Fields<Sdk>>;
type Settings = V7.ToolLoopAgentSettings;

export type Unclassified = [
  None<Differing<Settings, typeof AGENT_SETTINGS>>,
  None<Differing<Settings['timeout'], typeof TIMEOUTS>>,
  None<Differing<V6.Tool | V7.Tool, typeof TOOL_FIELDS>>,
  // @ts-expect-error -- a new setting fails the check.
  None<Differing<Settings & { added?: true }, typeof AGENT_SETTINGS>>,
];

// `prompt` may return the messages and parts of both versions, but no unknown part.
declare const messages: V7.ModelMessage[];
declare const earlierMessages: V6.ModelMessage[];
declare const parts: (V7.TextPart | V7.FilePart | V7.ImagePart)[];
export const prompts: MessageFunction<string>[] = [
  () => Promise.resolve(messages),
  () => parts,
  () => earlierMessages,
  // @ts-expect-error -- the part has no text.
  () => [{ role: 'user', content: [{ type: 'text' }] }],
];
export const agent = modelAgent({
  name: 'desk',
  description: 'Helps',
  instructions: 'Help.',
  prompt: () => messages,
});
