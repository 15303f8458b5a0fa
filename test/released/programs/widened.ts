/**
 * The names of the fields that can hold more today than in a release, or whose functions can get more.
 * Such a change breaks programs that read the field, or that implement the function with inferred parameters.
 */
export type Widened<Released, Now> = [Released] extends [object]
  ? {
      [Name in keyof Released & keyof Now]: Fits<Released[Name], Now[Name]> extends true ? never : Name;
    }[keyof Released & keyof Now]
  : Fits<Released, Now> extends true
    ? never
    : 'itself';

type Fits<Released, Now> = [Now] extends [Released]
  ? ParametersFit<NonNullable<Released>, NonNullable<Now>>
  : false;

/** A function may gain parameters at its end. */
type ParametersFit<Released, Now> = [Released, Now] extends [
  (...given: infer Old) => unknown,
  (...given: infer New) => unknown,
]
  ? New extends [...Old, ...unknown[]]
    ? true
    : false
  : true;
