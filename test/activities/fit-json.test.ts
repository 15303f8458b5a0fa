import * as fc from 'fast-check';
import { fitJson } from '../../src/activities/telemetry/fit-json';
import { cases } from '../support/size';

test('any value becomes valid JSON within the limit, and stays unchanged if it fits', async () => {
  const values = fc.array(fc.oneof(fc.jsonValue(), fc.string({ unit: 'binary', size: 'xlarge' })));
  await fc.assert(
    fc.property(values, (value) => {
      const [whole, json] = [JSON.stringify(value), fitJson(value, 2000, 'first')];
      expect(json.length).toBeLessThanOrEqual(2000);
      expect(JSON.parse(json)).toBeInstanceOf(Array);
      // JSON.stringify only escapes surrogates that lack their partner.
      expect(json).not.toMatch(/\\ud[89ab]..…/);
      expect(json === whole).toBe(whole.length <= 2000);
    }),
    cases(50, 1000),
  );
});

test('the oldest messages are left out if short ones do not fit', () => {
  const messages = Array.from({ length: 1000 }, (_, index) => ({
    role: 'user',
    parts: [{ content: `${index}` }],
  }));
  const kept = JSON.parse(fitJson(messages, 2000, 'last')) as unknown[];
  expect(kept).toEqual(messages.slice(-45));
});
