import { defineTeam } from 'cadre';
import { VERSIONS } from './support';

// You would edit the agent and commit it. The demo sets a variable instead, so that it can run each version.
const version = (process.env['SHOP_VERSION'] ?? 'v1') as keyof typeof VERSIONS;

export default defineTeam({ cadre: 'shop', agents: [VERSIONS[version]] });
