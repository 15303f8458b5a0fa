// A moderator chooses who speaks next. Each speaker reads the whole discussion.
import { defineTask, defineTeam, modelAgent } from 'cadre';
import { z } from 'zod';

const MESSAGES_MAXIMUM = 8;

const member = (name: string, concern: string) =>
  modelAgent({
    name,
    description: `Speaks about ${concern}`,
    instructions: `You are the ${name}. Add one short point about ${concern} to the discussion.`,
  });

const members = {
  engineer: member('engineer', 'effort'),
  designer: member('designer', 'usability'),
  lawyer: member('lawyer', 'legal risks'),
};

const moderator = modelAgent({
  name: 'moderator',
  description: 'Leads a discussion',
  instructions: 'Summarise the discussion, and choose the next speaker. Choose "done" if it is settled.',
  output: z.object({ summary: z.string(), next: z.enum(['engineer', 'designer', 'lawyer', 'done']) }),
});

export const discuss = defineTask({
  name: 'discuss',
  description: 'Discusses a proposal',
  input: z.object({ proposal: z.string() }),
  async run({ proposal }, { call }) {
    const discussion: { speaker: string; text: string }[] = [];
    for (;;) {
      const { summary, next } = await call(moderator, { proposal, discussion });
      if (next === 'done') return summary;
      if (discussion.length === MESSAGES_MAXIMUM) throw new Error('The group did not reach a decision');
      discussion.push({ speaker: next, text: await call(members[next], { proposal, discussion }) });
    }
  },
});

export default defineTeam({ agents: [moderator, ...Object.values(members)], tasks: [discuss] });
