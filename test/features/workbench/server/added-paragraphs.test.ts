import { z } from 'zod';
import { z as z3 } from 'zod/v3';
import type { AgentContext } from '../../../../src/activities/agent-context';
import { omitAddedParagraphs } from '../../../../src/features/workbench/cli/added-paragraphs';
import { completeInstructions, withLastCallRule } from '../../../../src/models/loop/instructions';
import { MEMORY_RULE } from '../../../../src/models/memory/memory-paragraph';
import { structured } from '../../../../src/models/output/structured';

const { paragraphs: schema } = structured({} as AgentContext, 'clerk', z.object({ dollars: z.number() }));
const { paragraphs: converted } = structured(
  {} as AgentContext,
  'clerk',
  z3.object({ dollars: z3.number() }),
);
const memory = `${MEMORY_RULE}\n[1a2b] "Likes tea"`;

test.each(['', 'Refund $40.\n\nBe brief.', `${MEMORY_RULE}\n\nThat was a quote.`])(
  'the instructions %p are offered for editing without the paragraphs that a rehearsal adds again',
  (own) => {
    for (const system of [[], schema, converted, [memory], [...schema, memory]])
      for (const hasTools of [true, false]) {
        const whole = completeInstructions(own, { system, hasMarkedInstructions: false }, hasTools, []);
        for (const recorded of [whole, withLastCallRule(whole, 'no steps are left')])
          expect(omitAddedParagraphs(recorded as string)).toBe(own);
      }
  },
);
