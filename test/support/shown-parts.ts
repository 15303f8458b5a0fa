import { assertNever } from '../../src/core/values/json';
import type { TaskPart } from '../../src/core/streams/part';

/** Returns one line for each thing that a page shows after `parts`: it joins pieces and applies resets. */
export function shownParts(parts: readonly TaskPart[]): string[] {
  let shown: TaskPart[] = [];
  for (const part of parts) {
    if (part.type === 'reset') {
      const isDiscarded = (one: TaskPart): boolean =>
        part.blocks?.includes('block' in one ? one.block : '') ??
        (one.type !== 'step' && one.type !== 'question');
      shown = shown.filter((one) => one.step !== part.step || !isDiscarded(one));
      continue;
    }
    const index = shown.findIndex((one) => 'block' in one && 'block' in part && one.block === part.block);
    const before = shown[index];
    if (before && 'text' in before && 'text' in part)
      shown[index] = { ...part, text: before.text + part.text };
    else shown.push(part);
  }
  return shown.map((part) => `${part.step} ${describe(part, parts)}`);
}

function describe(part: TaskPart, parts: readonly TaskPart[]): string {
  switch (part.type) {
    case 'text':
    case 'reasoning':
      return `${part.type} ${part.text}`;
    case 'toolCall':
      return `calls ${part.tool} ${JSON.stringify(part.input)}`;
    case 'toolResult':
      return part.error
        ? `${part.tool} failed: ${part.error}`
        : `${part.tool}: ${JSON.stringify(part.output)}`;
    case 'question': {
      const call = parts.find((one) => one.type === 'toolCall' && one.toolCallId === part.toolCallId);
      return call?.type === 'toolCall' ? `asks about ${call.tool}` : 'asks';
    }
    case 'step':
      return part.state;
    case 'reset':
      return 'reset';
  }
  return assertNever(part);
}
