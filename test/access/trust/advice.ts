import { TRUSTED } from './team';
import type { Trial } from './trial';

/** Returns the questions of a trial that advise `trusted: true` for an agent or a tool that already has it. */
export function listUselessAdvice({ questions, agentsByStep }: Trial): string[] {
  return questions.filter((question) => {
    if (!question.includes('set `trusted: true` on')) return false;
    const [, name] = /If you wrote the (?:tool|agent) (\S+)/.exec(question) ?? [];
    const [, step = ''] = /\bstep (\S+),/.exec(question) ?? [];
    const meant = name ?? agentsByStep.get(step);
    // A vote, a map or a task has no agent, so the advice could mean any agent that has run.
    return (meant === undefined ? [...agentsByStep.values()] : [meant]).every((one) => TRUSTED.has(one));
  });
}
