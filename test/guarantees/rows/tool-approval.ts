import { type Guarantee, step } from './guarantee';

const STEPS = [step('a'), step('b'), step('c', 'cautious')];
const ASKED = ['a act', 'b act', 'c call 1', 'c answered'];

export const TOOL_APPROVAL: readonly Guarantee[] = [
  {
    name: 'Tool approval',
    claim: 'A tool runs only after its approval. No model call is paid twice.',
    async scenario({ start, service }) {
      const run = await start(STEPS, { answers: { c: 'yes' } });
      expect(await run.outcome()).toEqual({ result: 'written' });
      expect(service.log).toEqual([...ASKED, 'c tool', 'c call 2']);
    },
  },
  {
    name: 'Refused tool call',
    claim: 'The tool never runs, and the model continues.',
    async scenario({ start, service }) {
      const run = await start(STEPS, { answers: { c: 'no' } });
      expect(await run.outcome()).toEqual({ result: 'written' });
      expect(service.log).toEqual([...ASKED, 'c call 2']);
    },
  },
];
