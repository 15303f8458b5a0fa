import { InvalidArgumentError } from 'commander';
import { correctNumber } from '../../core/text/typed-number';

/**
 * Returns a parser for an option that accepts whole numbers from `minimum` to `maximum`. For other values,
 * Commander shows the expected range.
 */
export function wholeNumber(minimum: number, maximum: number): (text: string) => number {
  return (text) => {
    const value = correctNumber(text, true) === undefined ? Number(text) : Number.NaN;
    if (Number.isInteger(value) && value >= minimum && value <= maximum) return value;
    const most = maximum.toLocaleString('en');
    throw new InvalidArgumentError(`Expected a whole number from ${minimum} to ${most}.`);
  };
}
