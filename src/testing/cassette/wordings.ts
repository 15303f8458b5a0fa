/** Replaces Cadre's own texts with the user's values in them. `util/wording.ts` sends those texts. */
import { wellFormed } from '../../models/providers/well-formed';
import type { Wording } from '../../util/wording';

/** The id of a mark is a hash of its text, which may contain Cadre's wording. */
const MARK_ID = /(?<=<\/?untrusted id=\\*")[0-9a-f]{16}/g;

export class Wordings {
  /** The replacement of each text, by the first line of the text. */
  private readonly byFirstLine = new Map<string, Map<string, string>>();

  /** If workers disagree on a text, the user's text counts, and then the replacement with values. */
  add(given: Wording): void {
    const [text, values] = wellFormed(given);
    const compared = typeof values === 'string' ? values : JSON.stringify(values);
    if (text.trim() === '') return;
    const [line = ''] = text.split('\n', 1);
    const texts = this.byFirstLine.get(line) ?? new Map<string, string>();
    if (!texts.get(text) || compared === text) texts.set(text, compared);
    this.byFirstLine.set(line, texts);
  }

  /** Replaces whole lines, and prefers the longest text. A text without values goes together with its separator. */
  replace(text: string): string {
    let result = '';
    for (let start = 0; start < text.length;) {
      const [found, compared] = this.findAt(text, start);
      const end = start + found.length;
      const breaks = readLineBreaks(text, end);
      start = end + breaks.length;
      if (compared !== '' || found === '') result += compared + breaks;
      else if (result !== '') result = result.slice(0, result.endsWith('\n\n') ? -2 : -1) + breaks;
    }
    return result.replace(MARK_ID, '');
  }

  /** Returns the line at `start` unchanged if no text begins there. */
  private findAt(text: string, start: number): readonly [found: string, compared: string] {
    const lineEnd = text.indexOf('\n', start);
    const line = text.slice(start, lineEnd < 0 ? undefined : lineEnd);
    const matches = [...(this.byFirstLine.get(line) ?? [])].filter(
      ([one]) => text.startsWith(one, start) && (text[start + one.length] ?? '\n') === '\n',
    );
    return matches.sort(([a], [b]) => b.length - a.length)[0] ?? [line, line];
  }
}

function readLineBreaks(text: string, at: number): string {
  return text.startsWith('\n\n', at) ? '\n\n' : text.slice(at, at + 1);
}
