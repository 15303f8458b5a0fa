export {
  refuseWritesOfAgents,
  refuseWritesOfPlan,
  refuseWritesOfRun,
  writesRefused,
} from '../../batch/worker/refuse-writes';
