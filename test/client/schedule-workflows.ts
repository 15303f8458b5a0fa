export * from '../workflows/task-workflows';
