/** Lets the time-skipping server answer like a real one, or say that it cannot. */
import type { WorkflowService } from '@temporalio/client';
import { WorkflowLists } from './visibility/list-workflows';

export function completeService(service: WorkflowService): WorkflowService {
  const lists = new WorkflowLists(service);
  return Object.create(service, {
    listWorkflowExecutions: { value: lists.list.bind(lists) },
    countWorkflowExecutions: { value: lists.count.bind(lists) },
  }) as WorkflowService;
}
