import type { Knowledge } from '../core/crdt/knowledge';
import { isNearlyFull, measureKnowledge } from '../core/crdt/knowledge-size';
import { knowledgeBytes } from '../core/crdt/replicas/knowledge-bytes';
import { KNOWLEDGE_REPAIR, formatKnowledgeSize } from '../format/knowledge-size';

/** Time in ms after which a worker repeats the warning. */
const WARNING_INTERVAL = 60 * 60 * 1000;

/** Returns a function that warns if the knowledge after a save is nearly full. */
export function createKnowledgeWarning(warn: (message: string) => void): (knowledge: Knowledge) => void {
  let warnedAt = -Infinity;
  return (knowledge) => {
    if (Date.now() - warnedAt < WARNING_INTERVAL || !isNearlyFull(knowledgeBytes(knowledge))) return;
    warnedAt = Date.now();
    warn(`The team's knowledge is ${formatKnowledgeSize(measureKnowledge(knowledge))}. ${KNOWLEDGE_REPAIR}`);
  };
}
