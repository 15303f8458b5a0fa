/** Formats a selection as options of the command line. */
import { SELECTION_KEYS, type TaskSelection } from '../core/task/selection';
import { shellWord } from './shell-word';

/** Returns the flags that repeat a selection, quoted for a shell. */
export function flagsOfSelection(selection: TaskSelection): string[] {
  return SELECTION_KEYS.flatMap((field) => {
    const value = selection[field];
    if (value === undefined) return [];
    return [flagOf(field), typeof value === 'string' ? shellWord(value) : new Date(value).toISOString()];
  });
}

export function flagOf(field: keyof TaskSelection): string {
  return field === 'buildId' ? '--build-id' : `--${field}`;
}
