// Mutex by key. It serializes the changes that several resources make to one interface.

const queues = new Map<string, Promise<unknown>>();

/** Runs `work` after all earlier work on `subject` has settled. */
export function withLock<Result>(subject: string, work: () => Promise<Result>): Promise<Result> {
  const result = (queues.get(subject) ?? Promise.resolve()).then(work, work);
  queues.set(subject, result);
  return result;
}
