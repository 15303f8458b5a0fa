import { isStopWord } from '../text/stop-words';
import { UNSPACED } from '../text/words';

const WORD = /\p{L}+(?:-\p{L}+)*/gu;
const WORD_MAXIMUM_LENGTH = 60;
/** Common first and last parts of English compounds with a hyphen. */
const FIRST_PART =
  /^(?:all|cross|e|first|full|half|high|long|low|non|one|self|short|third|three|two|well|(?:twen|thir|for|fif|six|seven|eigh|nine)ty)$/;
const LAST_PART = /^(?:based|free|friendly|known|level|only|owned|party|related|specific|term)$/;
const SUFFIX = /^(?:e[rd]|ered|est|ing|ish|ly|ness|age|en|ened|way|light|lighted|cut|self|sense)s?$/;
const CONJUNCTION = /^(?:and|or|und|oder)\s/;

/** Joins the wrapped lines of a document. Its vocabulary decides whether a hyphen belongs to a word. */
export class LineJoiner {
  private vocabulary: ReadonlySet<string> | undefined;

  /** `text` is the whole document, with `\n` between its lines. */
  constructor(private readonly text: string) {}

  /** Returns `line` with the ending that joins it to `next`: a space, its hyphen, or nothing. */
  before(line: string, next: string): string {
    if (line.endsWith('\u00AD')) return line.slice(0, -1);
    if (UNSPACED.test(line.slice(-2)) && UNSPACED.test(next.slice(0, 1))) return line;
    if (!/[\p{L}\p{N}][-\u2010]$/u.test(line.slice(-2)) || CONJUNCTION.test(next)) return `${line} `;
    const left = /[\p{L}-]*$/u.exec(line.slice(-WORD_MAXIMUM_LENGTH, -1))?.[0] ?? '';
    const right = /^[\p{L}-]*/u.exec(next)?.[0] ?? '';
    const sameCase = /\p{Ll} \p{Ll}|\p{Lu}{2} \p{Lu}{2}/u.test(`${left} ${right}`);
    return sameCase && !this.isCompound(left.toLowerCase(), right.toLowerCase()) ? line.slice(0, -1) : line;
  }

  private isCompound(left: string, right: string): boolean {
    if (this.contains(left + right)) return false;
    if (this.contains(`${left}-${right}`) || (left + right).includes('-')) return true;
    if (SUFFIX.test(right)) return false;
    if (FIRST_PART.test(left) || (left.length > 2 && LAST_PART.test(right))) return true;
    return [left, right].every((part) => part.length > 3 && !isStopWord(part) && this.contains(part));
  }

  /** Returns true if the document contains the word within one line. */
  private contains(word: string): boolean {
    // The placeholder letter keeps both halves of a divided word out of the vocabulary.
    this.vocabulary ??= new Set(
      this.text
        .toLowerCase()
        .replace(/[-\u2010] *\n\s*/g, 'X')
        .match(WORD),
    );
    return this.vocabulary.has(word);
  }
}
