/** `cadre show --step ID --messages`. */
import type { TaskHandle } from '../assembly/task-handle';
import { countOf } from '../core/text/count-of';
import { type PromptMessage, type PromptPart, sharedLength } from '../core/prompts/prompt-message';
import { formatFile } from '../format/timeline';
import type { Output } from '../cli-kit/output';

/** Writes the messages of each model call, without those that the call before also began with. */
export async function showMessages(task: TaskHandle, step: string, output: Output): Promise<void> {
  const calls = await task.calls(step, { messages: true });
  if (output.json) return output.value({ step, calls });
  const ofModels = calls.filter(({ kind }) => kind === 'model');
  if (ofModels.length === 0) output.line(`${step} has called no model.`);
  let before: readonly PromptMessage[] = [];
  for (const [index, { name, try: number, messages, voter }] of ofModels.entries()) {
    if (index > 0) output.line();
    const by = voter === undefined ? '' : `, by ${voter}`;
    output.line(
      output.paint('bold', `call ${index + 1}: ${name}${by}${number === 1 ? '' : `, try ${number}`}`),
    );
    if (messages === undefined) output.line('  Its messages were not recorded.');
    const shared = sharedLength(messages ?? [], before);
    if (shared > 0) output.line(`  ${countOf(shared, 'message')} as in call ${index}`);
    for (const { role, content } of messages?.slice(shared) ?? []) {
      output.line(`  ${role}`);
      for (const part of content) output.text(`${partText(part).replace(/^/gm, '    ')}\n`);
    }
    before = messages ?? [];
  }
}

function partText(part: PromptPart): string {
  if (part.type === 'file') return formatFile(part);
  if (part.type === 'tool-call') return `calls ${part.tool}: ${textOf(part.input)}`;
  if (part.type === 'tool-result')
    return `${part.tool} ${part.failed ? 'failed' : 'returned'}: ${textOf(part.output)}`;
  return part.type === 'reasoning' ? `reasoning: ${part.text}` : part.text;
}

function textOf(value: unknown): string {
  return typeof value === 'string' ? value : JSON.stringify(value ?? null);
}
