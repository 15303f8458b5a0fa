import { CadreError } from '../../core/errors/failures';
import { checkEncoding } from '../../util/files/decode-text';

export const DOCS_ENCODING_OPTION = [
  '--encoding <name>',
  'with --docs: encoding of the documents that are not UTF-8, such as windows-1252',
] as const;

/** Takes `--encoding` out of the arguments of a goal. Throws InputInvalid. */
export function takeEncoding(args: readonly string[]): {
  readonly encoding: string | undefined;
  readonly rest: readonly string[];
} {
  const at = args.findIndex((argument) => /^--encoding(=|$)/.test(argument));
  if (at === -1) return { encoding: undefined, rest: args };
  const inline = args[at]?.split('=')[1];
  const encoding = inline ?? args[at + 1];
  if (encoding === undefined) throw new CadreError('InputInvalid', 'Expected a value after --encoding');
  checkEncoding('InputInvalid', '--encoding', encoding);
  return { encoding, rest: [...args.slice(0, at), ...args.slice(at + (inline === undefined ? 2 : 1))] };
}
