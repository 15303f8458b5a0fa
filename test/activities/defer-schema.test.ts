import { z } from 'zod';
import { deferSchema } from '../../src/activities/schemas/defer-schema';
import { validate } from '../../src/activities/schemas/validate';
import { toModelSchema } from '../../src/models/schemas/model-schema';

const NOTE = z.object({
  text: z.string().trim().describe('The note'),
  tags: z.array(z.string()).default([]),
});

test('a deferred schema is created once, at its first use', async () => {
  const create = jest.fn(() => NOTE);
  const schema = deferSchema(create);
  expect(schema['~standard'].validate).toBeInstanceOf(Function);
  expect(create).not.toHaveBeenCalled();
  expect(await validate(schema, { text: ' a ' }, 'InputInvalid', 'The note')).toEqual({
    text: 'a',
    tags: [],
  });
  await expect(validate(schema, {}, 'InputInvalid', 'The note')).rejects.toThrow('text: Invalid input');
  expect(create).toHaveBeenCalledTimes(1);
});

test('a model sees the same JSON schema as for the Zod schema', () => {
  expect(toModelSchema(deferSchema(() => NOTE))).toEqual(toModelSchema(NOTE));
});
