// cadre.config.ts
import { defineTeam, modelAgent } from 'cadre';

export const assistant = modelAgent({
  name: 'assistant',
  description: 'Helps one user',
  model: 'openai/gpt-6-luna',
  instructions: 'Help the user.',
  memory: { per: 'user.id' }, // the field of the context that has the user's id
});

export default defineTeam({ cadre: 'assistant', agents: [assistant] });
