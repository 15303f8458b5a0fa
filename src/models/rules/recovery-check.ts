/** Asks the agent's model whether later work has replaced all open writes. Only a model can tell another hotel from another invoice. */
import { canonicalJson } from '../../core/values/json';
import type { EndedCall } from '../../storage/transcript/ended-call';
import { digest } from '../../util/digest';
import { isOverflow } from '../call/context-overflow';
import type { AskAside } from '../loop/agent-part';
import type { Conversing } from '../loop/transcript';
import type { OpenWrites } from './open-writes';
import {
  RECOVERY_INSTRUCTIONS,
  RECOVERY_PLACE,
  type ShownCall,
  buildRecoveryPrompt,
  isClearYes,
} from './recovery-question';

/** Maximum number of open writes, and of completed ones, in the question. */
const CALLS_MAXIMUM = 20;

/** Returns true after a clear yes. The answer is recorded, so the same calls always get the same one. */
export async function hasRecovered(
  conversation: Conversing<unknown>,
  writes: OpenWrites,
  ask: AskAside,
): Promise<boolean> {
  const open = withoutEqual(writes.open.map(showCall));
  // A yes would cover calls that the model has not seen.
  if (open.length > CALLS_MAXIMUM) return false;
  const completed = keepEnds(writes.completed.map(showCall));
  const name = RECOVERY_PLACE + digest(canonicalJson({ open, completed }), 12);
  const prompt = buildRecoveryPrompt({ ...readRequest(conversation), open, completed });
  try {
    return isClearYes(await ask(name, { system: RECOVERY_INSTRUCTIONS, prompt }));
  } catch (error) {
    if (isOverflow(error)) return false;
    throw error;
  }
}

export function showCall({ name = 'an unknown tool', excerpt }: EndedCall): ShownCall {
  return { name, input: excerpt?.input ?? '', result: excerpt?.result ?? '' };
}

/** Keeps the last try of each call. */
export function withoutEqual(calls: readonly ShownCall[]): ShownCall[] {
  return [...new Map(calls.map((call) => [`${call.name} ${call.input}`, call])).values()];
}

function keepEnds(calls: readonly ShownCall[]): readonly ShownCall[] {
  const half = CALLS_MAXIMUM / 2;
  return calls.length <= CALLS_MAXIMUM ? calls : [...calls.slice(0, half), ...calls.slice(-half)];
}

/** The question leaves out the model's answer, because a false claim of success would argue for a yes. */
function readRequest({ settings, transcript }: Conversing<unknown>): {
  readonly instructions: string;
  readonly request: string;
} {
  const { messages, view } = transcript;
  // After a summary, the messages that it replaces may be missing.
  const said = messages.slice(view.opening).filter((message) => message?.said);
  const asked = [...messages.slice(0, view.opening).filter(({ role }) => role === 'user'), ...said];
  const texts = asked.flatMap(({ content }) =>
    typeof content === 'string'
      ? content
      : content.flatMap((part) => (part.type === 'text' ? part.text : [])),
  );
  const instructions = [settings.instructions ?? []].flat();
  return {
    instructions: instructions.map((one) => (typeof one === 'string' ? one : one.content)).join(' '),
    request: texts.join(' '),
  };
}
