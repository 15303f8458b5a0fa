import { z } from 'zod';
import { jsonSchemaOf } from '../../../src/activities/schemas/json-schema';
import { strictSchema } from '../../../src/models/output/strict-schema';

const city = z.object({ name: z.string() });

test('a schema whose fields are all required is closed at each level', () => {
  const schema = z.object({
    cities: z.array(city),
    best: city.nullable(),
    kind: z.enum(['a', 'b']),
    count: z.int(),
  });
  const strict = strictSchema(jsonSchemaOf(schema));
  expect(strict).toMatchObject({
    additionalProperties: false,
    required: ['cities', 'best', 'kind', 'count'],
    properties: {
      cities: { items: { additionalProperties: false } },
      best: { anyOf: [{ additionalProperties: false }, { type: 'null' }] },
    },
  });
});

test.each([
  ['an optional field', z.object({ name: z.string().optional() })],
  ['a default', z.object({ name: z.string().default('any') })],
  ['a record', z.object({ names: z.record(z.string(), z.string()) })],
  ['an open object', z.looseObject({ name: z.string() })],
  ['any value', z.object({ value: z.unknown() })],
  ['a tuple', z.object({ pair: z.tuple([z.string(), z.number()]) })],
  ['a length', z.object({ name: z.string().min(1) })],
  ['a nested optional field', z.object({ list: z.array(z.object({ name: z.string().optional() })) })],
])('a schema with %s cannot be strict', (_what, schema) => {
  expect(jsonSchemaOf(schema)).toBeDefined();
  expect(strictSchema(jsonSchemaOf(schema))).toBeUndefined();
});
