// A lead keeps working while its delegates run. It reads each result as it arrives, and then starts or stops studies.
import { defineTask, defineTeam, modelAgent } from 'cadre';
import { z } from 'zod';

const analyst = modelAgent({
  name: 'analyst',
  description: 'Studies a topic',
  instructions: 'Study the topic, and report in two sentences.',
});

const lead = modelAgent({
  name: 'lead',
  description: 'Leads a research project',
  instructions:
    'List the topics to start, and the running ones that you no longer need. Report what is known so far. The project ends when no topic runs.',
  output: z.object({ start: z.array(z.string()), stop: z.array(z.string()), report: z.string() }),
});

interface Study {
  readonly result: Promise<{ topic: string; finding: string }>;
  readonly controller: AbortController;
}

export const research = defineTask({
  name: 'research',
  description: 'Answers a question with several studies',
  input: z.object({ question: z.string() }),
  async run({ question }, { call }) {
    const studies = new Map<string, Study>();
    const begin = (topic: string): Study => {
      const controller = new AbortController();
      const result = call(analyst, topic, { signal: controller.signal }).then(
        (finding) => ({ topic, finding }),
        // A study can also fail, or a person can stop it with `cadre cancel ID --step STEP`.
        (error: Error) => ({ topic, finding: error.message }),
      );
      return { result, controller };
    };
    let news: object = { question };
    for (;;) {
      const running = [...studies.keys()];
      const { start, stop, report } = await call(lead, { ...news, running }, { conversation: true });
      for (const topic of stop) {
        studies.get(topic)?.controller.abort();
        studies.delete(topic);
      }
      for (const topic of start) if (!studies.has(topic)) studies.set(topic, begin(topic));
      if (studies.size === 0) return report;
      const first = await Promise.race([...studies.values()].map(({ result }) => result));
      studies.delete(first.topic);
      news = first;
    }
  },
});

export default defineTeam({ agents: [lead, analyst], tasks: [research] });
