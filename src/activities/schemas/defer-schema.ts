import type { StandardJSONSchemaV1, StandardSchemaV1 } from '@standard-schema/spec';

type ConvertibleSchema<Input, Output> = StandardSchemaV1<Input, Output> & StandardJSONSchemaV1<Input, Output>;

/** Creates a Zod schema at its first use, so that defining built-in agents and tools does not load Zod. */
export function deferSchema<Input, Output>(
  create: () => ConvertibleSchema<Input, Output>,
): ConvertibleSchema<Input, Output> {
  let schema: ConvertibleSchema<Input, Output> | undefined;
  const read = (): ConvertibleSchema<Input, Output>['~standard'] => (schema ??= create())['~standard'];
  return {
    '~standard': {
      version: 1,
      vendor: 'zod',
      validate: (value, options) => read().validate(value, options),
      jsonSchema: {
        input: (options) => read().jsonSchema.input(options),
        output: (options) => read().jsonSchema.output(options),
      },
    },
  };
}
