import { lambdaWorker } from 'cadre/lambda';
import config from './cadre.config';

export const handler = lambdaWorker(config);
