import { CadreError } from '../../../../core/errors/failures';
import { isDeeperThan } from '../../../../core/values/json';
import { parseJson } from '../../../../util/files/text-file';
import { type PlacedRow, ROW_TEXT_MAXIMUM, type Source, reasonOf, rowTooLarge } from './source';
import { linesOf, textOf } from './source-text';

const DEPTH_MAXIMUM = 500;

/** Reads JSON Lines, or the items of one JSON list. */
export async function* jsonRows(source: Source): AsyncGenerator<PlacedRow> {
  if ((await startOf(source)).startsWith('[')) {
    yield* listItems(source);
    return;
  }
  for await (const lines of linesOf(source)) {
    for (const { text, number } of lines) if (text.trim() !== '') yield rowOf(text, number, source);
  }
}

/** Returns the first piece of text after leading white space. */
export async function startOf(source: Source): Promise<string> {
  for await (const piece of textOf(source)) if (piece.trim() !== '') return piece.trimStart();
  return '';
}

/** Splits a list at its top-level commas, so that only one item is in memory. */
async function* listItems(source: Source): AsyncGenerator<PlacedRow> {
  let state: 'outside' | 'string' | 'escape' | 'ended' = 'outside';
  let depth = 0;
  let line = 1;
  let itemLine: number | undefined;
  let item = '';
  for await (const piece of textOf(source)) {
    let from = 0;
    for (let at = 0; at < piece.length; at++) {
      const character = piece.charAt(at);
      if (character === '\n') line += 1;
      if (state === 'escape') state = 'string';
      else if (state === 'string') {
        if (character === '\\') state = 'escape';
        if (character === '"') state = 'outside';
      } else if (character.trim() === '') continue;
      else if (state === 'ended') throw notJson(line, source, 'text follows the end of the list');
      else if (depth === 0) [depth, from, item] = [1, at + 1, ''];
      else if (depth === 1 && ',]}'.includes(character)) {
        if (character === '}') throw notJson(line, source, 'unexpected }');
        if (character === ']') state = 'ended';
        if (itemLine !== undefined || character === ',')
          yield rowOf(item + piece.slice(from, at), itemLine ?? line, source);
        [from, item, itemLine] = [at + 1, '', undefined];
      } else {
        itemLine ??= line;
        if (character === '"') state = 'string';
        if ('[{'.includes(character)) depth += 1;
        if (']}'.includes(character)) depth -= 1;
      }
    }
    item += piece.slice(from);
    if (item.length > ROW_TEXT_MAXIMUM)
      throw rowTooLarge(`The item in line ${itemLine ?? line} of ${source.name}`);
  }
  if (state !== 'ended') throw notJson(itemLine ?? line, source, 'a closing quote or bracket is missing');
}

function rowOf(text: string, line: number, source: Source): PlacedRow {
  let row: unknown;
  try {
    row = parseJson(text);
  } catch (cause) {
    throw notJson(line, source, reasonOf(cause));
  }
  if (text.length < DEPTH_MAXIMUM || !isDeeperThan(row, DEPTH_MAXIMUM)) return [row, line];
  const message = `The row in line ${line} of ${source.name} is nested too deeply; the limit is ${DEPTH_MAXIMUM} levels of lists and objects`;
  throw new CadreError('InputTooLarge', message);
}

function notJson(line: number, { name }: Source, reason: string): CadreError {
  return new CadreError('InputInvalid', `Line ${line} of ${name} is not JSON: ${reason}`);
}
