/** The package entry point `cadre/research`: a team that answers questions about a folder of documents. */
export { researchTeam } from '../features/research/worker/research-team';
