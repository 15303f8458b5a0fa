import { useEffect, useState } from 'preact/hooks';
import { TaskModel, follow } from './task-model';

/** Follows the task `id` while the page is visible. The component renders at most once per frame. Without an id, the log is empty. */
export function useTask(id = ''): TaskModel {
  const [{ model }, setCurrent] = useState(() => ({ model: new TaskModel(id) }));
  useEffect(() => {
    const current = model.id === id ? model : new TaskModel(id);
    let frame: number | undefined;
    let connection = new AbortController();
    const render = (): void => {
      frame ??= requestAnimationFrame(() => {
        frame = undefined;
        setCurrent({ model: current });
      });
    };
    // A browser allows few connections to one server, so hidden pages have none.
    const connect = (): void => {
      connection.abort();
      connection = new AbortController();
      if (id !== '' && !document.hidden) void follow(current, connection.signal, render);
    };
    render();
    connect();
    document.addEventListener('visibilitychange', connect);
    return () => {
      document.removeEventListener('visibilitychange', connect);
      connection.abort();
      if (frame !== undefined) cancelAnimationFrame(frame);
    };
  }, [id]);
  return model;
}
