import { BUDGETS } from './budgets';
import { CONTEXT } from './context';
import { CRASHES } from './crashes';
import { EDITS } from './edits';
import { FRAMEWORKS } from './frameworks';
import type { Guarantee } from './guarantee';
import { HOOKS } from './hooks';
import { PEOPLE } from './people';
import { REQUESTED_UNDO } from './requested-undo';
import { STALLS } from './stalls';
import { STEPS } from './steps';
import { STREAMS } from './streams';
import { TOOL_APPROVAL } from './tool-approval';
import { UNDO } from './undo';
import { WORKSPACES, WORKSPACE_CRASHES } from './workspaces';

/** The rows of the table. Crashes come last, because each one waits for the other running cells. */
export const GUARANTEES: readonly Guarantee[] = [
  ...STEPS,
  ...UNDO,
  ...REQUESTED_UNDO,
  ...EDITS,
  ...PEOPLE,
  ...TOOL_APPROVAL,
  ...HOOKS,
  ...BUDGETS,
  ...FRAMEWORKS,
  ...STREAMS,
  ...CONTEXT,
  ...WORKSPACES,
  ...CRASHES,
  ...WORKSPACE_CRASHES,
  ...STALLS,
];
