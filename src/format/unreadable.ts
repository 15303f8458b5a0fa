import type { UnreadableTask } from '../client/listing/unreadable-task';
import { countOf } from '../core/text/count-of';

const IDS_SHOWN = 5;

/** Returns a sentence that names the tasks and the reason of the first one, or undefined if there are none. */
export function formatUnreadable(tasks: readonly UnreadableTask[] = []): string | undefined {
  const [first] = tasks;
  if (first === undefined) return undefined;
  const ids = [...tasks.slice(0, IDS_SHOWN).map(({ id }) => id), ...(tasks.length > IDS_SHOWN ? ['…'] : [])];
  return `${countOf(tasks.length, 'task')} cannot be read (${ids.join(', ')}). ${first.type}: ${first.message}`;
}
