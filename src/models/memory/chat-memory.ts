/**
 * Keeps a chat's instructions the same after its model has saved a fact. They precede the history, so a change would
 * lose the provider's cache of the whole chat.
 *
 * 1. A request leaves a fact out of its instructions while its messages have the call that saved it.
 * 2. The fact returns to the instructions when a summary, a handoff, an edit or a hook removes that call.
 * 3. If such a fact is no longer saved, the instructions say so. They name only its id.
 */
import type { LanguageModelV3CallOptions as Request } from '@ai-sdk/provider';
import { valueAt } from '../../core/values/json';
import { formatMemory, parseMemory, readFactId } from './memory-paragraph';

/** Ends the result of `remember` for a fact that rule 1 applies to. */
export const NOT_REPEATED =
  ' Your instructions will not repeat it in this conversation, and may still call the memory empty.';

type Messages = readonly { readonly role: string; readonly content: unknown }[];

export class ChatMemory {
  private allIds: Promise<readonly string[] | null> | undefined;

  /** `paragraph`: the memory at the start of the step. `readIds` includes hidden facts, and returns null if there are too many. */
  constructor(
    private readonly paragraph: string,
    private readonly readIds: () => Promise<readonly string[] | null>,
  ) {}

  /** Returns true if the paragraph has this fact. Saving it again must not remove it from the instructions. */
  has(id: string): boolean {
    return parseMemory(this.paragraph).lines.some((line) => readFactId(line) === id);
  }

  /** `earlier`: the messages of earlier turns. The paragraph lacks the facts of this turn anyway. */
  async adapt(request: Request, earlier: Messages): Promise<Request> {
    if (isTrimmedByProvider(request)) return request;
    const shown = listSaved(request.prompt);
    const saved = listSaved(earlier).filter((id) => shown.includes(id));
    if (saved.length === 0) return request;
    const paragraph = await this.describeWithout(saved);
    const prompt = request.prompt.map((message) => {
      if (message.role !== 'system') return message;
      return { ...message, content: message.content.replace(this.paragraph, () => paragraph) };
    });
    return { ...request, prompt };
  }

  private async describeWithout(saved: readonly string[]): Promise<string> {
    const whole = parseMemory(this.paragraph);
    const listed = whole.lines.map(readFactId);
    // The order shows which of two facts is newer, so only those at the end are left out.
    const lines = whole.lines.slice(0, listed.findLastIndex((id) => !saved.includes(id)) + 1);
    const ids = whole.hasHidden ? await (this.allIds ??= this.readIds()) : listed;
    if (ids === null) return formatMemory({ lines, hasHidden: true });
    return formatMemory({
      lines,
      hasHidden: ids.some((id) => !listed.includes(id) && !saved.includes(id)),
      deleted: saved.filter((id) => !ids.includes(id)),
    });
  }
}

function isTrimmedByProvider({ providerOptions = {} }: Request): boolean {
  return Object.values(providerOptions).some(
    (options) => options?.['truncation'] === 'auto' || options?.['contextManagement'] !== undefined,
  );
}

/** Returns the ids in the results of `remember` that end with {@link NOT_REPEATED}. */
function listSaved(messages: Messages): string[] {
  const results = messages.flatMap(({ role, content }) => (role === 'tool' ? content : []));
  const ids = results.flatMap((result) => {
    const text = valueAt(result, ['output', 'value']);
    if (valueAt(result, ['toolName']) !== 'remember' || typeof text !== 'string') return [];
    if (!text.endsWith(NOT_REPEATED)) return [];
    return /^Saved as ([0-9a-f]{8})\./.exec(text)?.[1] ?? [];
  });
  return [...new Set(ids)];
}
