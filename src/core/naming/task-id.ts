/** Generated ids of tasks. They reach traces, logs and idempotency keys, and are never encrypted. */

/** The start of a generated id: the task's `name`, words of its goal and input (`slug`), or neither (`opaque`). */
export type IdStyle = 'name' | 'slug' | 'opaque';

export const ID_STYLES: readonly IdStyle[] = ['name', 'slug', 'opaque'];
export const ID_SUFFIX_LENGTH = 16;
const NAME_MAXIMUM_LENGTH = 63;
const SLUG_MAXIMUM_LENGTH = 40;

/** `name` comes from code, and `goal` may contain input. */
export interface TaskTitle {
  readonly name: string | undefined;
  readonly goal: string;
}

/** Returns the id of a new task. `suffix` has {@link ID_SUFFIX_LENGTH} hex digits. */
export function newTaskId({ name = '', goal }: TaskTitle, suffix: string, style: IdStyle): string {
  const words = {
    name: splitWords(name).join('-').slice(0, NAME_MAXIMUM_LENGTH),
    slug: slugOf(goal),
    opaque: '',
  };
  return `${words[style] || 'task'}-${suffix}`;
}

/** Returns true if `id` has the form of a result of {@link newTaskId}. */
export function looksGenerated(id: string): boolean {
  return new RegExp(`-[0-9a-f]{${ID_SUFFIX_LENGTH}}$`).test(id);
}

/** Returns the first words of `text` in lower-case ASCII, joined by "-". */
export function slugOf(text: string): string {
  let slug = '';
  for (const word of splitWords(text)) {
    if (slug.length + word.length + 1 > SLUG_MAXIMUM_LENGTH) break;
    slug = slug === '' ? word : `${slug}-${word}`;
  }
  return slug;
}

function splitWords(text: string): string[] {
  return text
    .normalize('NFKD')
    .toLowerCase()
    .replace(/ß/g, 'ss')
    .replace(/\p{M}/gu, '')
    .split(/[^a-z0-9]+/)
    .filter((word) => word !== '');
}
