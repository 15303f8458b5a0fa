import { callTask } from 'cadre/testing';
import config from '../../examples/patterns/shared-knowledge';

test('a later step sees what earlier ones have learned, and parallel steps do not', async () => {
  const result = await callTask('visit', { url: 'example.com' }, { config, full: true });
  expect(result).toBe('together: new, new; later: known');
});
