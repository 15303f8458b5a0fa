import { defineTeam } from 'cadre';
import { auditor, book, clerk, concierge, effect, greeter, manager, send } from './agents';
import * as tasks from './tasks';

export default defineTeam({
  cadre: 'hotel',
  agents: [auditor, book, clerk, concierge, greeter, manager, send],
  tasks: Object.values(tasks),
  onQuestion: ({ task }) => void effect(`hook:${task}`, 'question'),
  onEnd: ({ task }) => void effect(`hook:${task}`, 'end'),
});
