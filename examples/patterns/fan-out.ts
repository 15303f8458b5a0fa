// A model decides how many steps run in parallel.
import { defineTask, defineTeam, modelAgent } from 'cadre';
import { z } from 'zod';

const splitter = modelAgent({
  name: 'splitter',
  description: 'Splits a topic into questions',
  instructions: 'List the questions that a report on the topic must answer.',
  output: z.object({ questions: z.array(z.string()).max(10) }),
});

const researcher = modelAgent({
  name: 'researcher',
  description: 'Answers one question',
  instructions: 'Answer the question in one paragraph.',
});

const writer = modelAgent({
  name: 'writer',
  description: 'Writes a report',
  instructions: 'Write a report from the findings.',
});

export const report = defineTask({
  name: 'report',
  description: 'Writes a report on a topic',
  input: z.object({ topic: z.string() }),
  async run({ topic }, { call }) {
    const { questions } = await call(splitter, topic);
    const findings = await Promise.all(questions.map((question) => call(researcher, question)));
    return call(writer, { topic, findings });
  },
});

export default defineTeam({ agents: [splitter, researcher, writer], tasks: [report] });
