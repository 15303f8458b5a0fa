import type { Duration } from '@temporalio/common';
import { z } from 'zod';
import { PERSON } from '../../core/naming/names';
import { defineAgent } from '../define-agent';
import { omitUndefined } from '../../core/values/omit-undefined';
import { markBuiltIn } from '../definition/built-in-mark';
import { deferSchema } from '../schemas/defer-schema';

/**
 * Agent that asks a person a question from the plan. It does not occupy a worker while it waits for the
 * answer.
 */
export const person = defineAgent({
  name: PERSON,
  description: 'Asks a person a question, or for a decision, and waits for the answer',
  // No other agent should have this skill. Otherwise the leader could turn a failed step into a question.
  skills: ['ask a person'],
  input: deferSchema(() =>
    z.object({
      question: z.string().min(1).optional().describe("Default: the step's instruction"),
      options: z.array(z.string()).optional().describe('Permitted answers. Default: any text'),
      about: z
        .unknown()
        .optional()
        .describe('JSON to show next to the question. Default: the outputs of the steps in `needs`'),
      answerWithin: z
        .union([z.number(), z.string()])
        .optional()
        .describe("Time limit for the answer, in ms or as text such as '2 hours'. Default: none"),
      from: z.array(z.string()).optional().describe('Names of the people who may answer. Default: anyone'),
      needs: z.record(z.string(), z.unknown()).default({}),
    }),
  ),
  output: deferSchema(() =>
    z.object({
      answer: z.string(),
      by: z.string().describe('Name of the person, or empty'),
      note: z.string().describe('Reason for the answer, or empty'),
    }),
  ),
  policy: { startToClose: '1 minute' },
  async act({ question, options, about, answerWithin, from, needs }, context) {
    const shown = about ?? (Object.keys(needs).length === 0 ? undefined : needs);
    const { answer, by, note } = await context.ask({
      name: 'question',
      question: question ?? context.instruction,
      ...omitUndefined({ options, about: shown }),
      ...(answerWithin === undefined ? {} : { answerWithin: answerWithin as Duration }),
      ...omitUndefined({ from }),
    });
    const who = by === '' ? 'A person' : by;
    context.decide({
      type: 'personAnswered',
      rationale: `${who} answered: ${answer}`,
      evidence: { by, note },
    });
    return { answer, by, note };
  },
});
markBuiltIn(person, 'person');
