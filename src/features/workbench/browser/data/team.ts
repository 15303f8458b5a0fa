import { createContext } from 'preact';
import type { TeamInfo } from '../../api';

/** The team's configuration. Undefined until it was read. */
export const Team = createContext<TeamInfo | undefined>(undefined);
