import { z } from 'zod';
import { jsonSchemaOf } from '../../../../../src/activities/schemas/json-schema';
import { describeType } from '../../../../../src/features/research/worker/model-team/agent-words';

test('the schema of an input is shown as a short type', () => {
  const schema = z.object({
    city: z.string().describe('Where it is'),
    days: z.number().optional(),
    unit: z.enum(['C', 'F']),
    places: z.array(z.object({ name: z.string() })),
    any: z.union([z.string(), z.null()]).optional(),
    more: z.record(z.string(), z.unknown()).optional(),
  });
  expect(describeType(jsonSchemaOf(schema))).toBe(
    '{ city: string /* Where it is */, days?: number, unit: "C" | "F", places: { name: string }[], any?: string | null, more?: object }',
  );
});

test.each([[undefined], [{}], [{ $ref: '#/definitions/a' }]])('%j is shown as unknown', (schema) => {
  expect(describeType(schema)).toBe('unknown');
});
