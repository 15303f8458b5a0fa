/** The AI SDK alone. Each delegate runs in a tool of the supervisor, and nothing is stored. */
import { serveTasks } from '../../delegates/serve.js';
import { tools } from '../../delegates/tools.js';
import { runDelegate, runSupervisor } from './agents.js';
import { provider } from './provider.js';

const model = provider('team');
const callTool = (name, input) => tools[name](input);

serveTasks((id) => runSupervisor(model, id, (input) => runDelegate(model, input, callTool)));
