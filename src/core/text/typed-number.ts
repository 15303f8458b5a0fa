/** Matches numbers with separators between thousands, such as spaces, apostrophes and underscores. */
const THOUSANDS = /^[+-]?[1-9]\d{0,2}(?:([.,'’_\s])\d{3})(?:\1\d{3})*$/;
const DECIMAL_COMMA = /^[+-]?\d+,\d+$/;
const BOTH = /^[+-]?\d{1,3}(?:([.,'’_\s])\d{3})+[.,]\d+$/;

/**
 * Returns correct forms of a number that a person typed with separators. For example, `50.000` means fifty
 * thousand in some countries and fifty in others. Returns undefined if `text` has only one meaning or is not
 * a number. `whole`: true if the number must be whole.
 */
export function correctNumber(text: string, whole: boolean): string | undefined {
  const digits = text.replace(/[^\d+-]/g, '');
  if (THOUSANDS.test(text)) {
    const groups = text.split(/[.,]/);
    // Append a zero to show that these digits are decimals.
    return whole || groups.length !== 2 ? digits : `${digits} or ${groups.join('.')}0`;
  }
  if (DECIMAL_COMMA.test(text)) return text.replace(',', '.');
  if (!BOTH.test(text)) return undefined;
  const decimals = Math.max(text.lastIndexOf('.'), text.lastIndexOf(','));
  return `${text.slice(0, decimals).replace(/[^\d+-]/g, '')}.${text.slice(decimals + 1)}`;
}

export type DecimalSeparator = '.' | ',';

/** The value of a text in a table. */
export type ReadNumber =
  /** `decimal`: the decimal separator that other texts of the same table have, if this text shows it. */
  | { readonly kind: 'certain'; readonly value: number; readonly decimal?: DecimalSeparator }
  /** `separator` may separate thousands or decimals, as in `1.234`. */
  | {
      readonly kind: 'ambiguous';
      readonly separator: DecimalSeparator;
      readonly asThousands: number;
      readonly asDecimals: number;
    };

const NUMBER = /^([+\-−]?)(\d[\d.,\s'’]*|[.,]\d+)(e[+-]?\d+)?$/i;
const WHOLE = /^(?:\d*|[1-9]\d{0,2}(?:([.,\s'’])\d{3})(?:\1\d{3})*)$/;
/** The most common forms, which `Number` reads faster. Three decimals may be thousands. */
const PLAIN_WHOLE = /^-?\d+$/;
const PLAIN_DECIMAL = /^-?\d+\.(?:\d\d?|\d{4,})$/;

/** Reads a number as people and spreadsheets write it, such as `1.234,50`. Returns undefined for any other text. */
export function readNumber(text: string): ReadNumber | undefined {
  if (PLAIN_WHOLE.test(text)) return { kind: 'certain', value: Number(text) };
  if (PLAIN_DECIMAL.test(text)) return { kind: 'certain', value: Number(text), decimal: '.' };
  const match = NUMBER.exec(text);
  if (match === null) return undefined;
  const [, sign = '', digits = '', exponent = ''] = match;
  const separators = digits.replace(/[^.,]/g, '');
  const last = separators.at(-1) as DecimalSeparator | undefined;
  // A separator that occurs several times separates thousands.
  const repeated = separators.length > 1 && separators === last?.repeat(separators.length);
  const decimal = repeated ? (last === '.' ? ',' : '.') : last;
  const [whole = '', fraction, ...rest] = decimal === undefined ? [digits] : digits.split(decimal);
  if (!WHOLE.test(whole) || fraction === '' || rest.length > 0 || /\D/.test(fraction ?? '')) return undefined;
  const minus = sign === '' || sign === '+' ? '' : '-';
  const wholeDigits = whole.replace(/\D/g, '');
  const value = Number(`${minus}${wholeDigits}.${fraction ?? '0'}${exponent}`);
  if (decimal === undefined) return { kind: 'certain', value };
  // Exponents and other separators leave only one meaning.
  const ambiguous = exponent === '' && fraction?.length === 3 && /^[1-9]\d{0,2}$/.test(whole);
  if (!ambiguous) return { kind: 'certain', value, decimal };
  const asThousands = Number(`${minus}${whole}${fraction}`);
  return { kind: 'ambiguous', separator: decimal, asThousands, asDecimals: value };
}
