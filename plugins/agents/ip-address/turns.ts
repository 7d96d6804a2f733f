// Serializes changes that the resources of one interface would otherwise make at the same time.

/** By subject, the end of the last work. */
const queues = new Map<string, Promise<unknown>>();

/** Runs `work` when all earlier work on `subject` has ended, however it ended. */
export function inTurn<Result>(subject: string, work: () => Promise<Result>): Promise<Result> {
  const result = (queues.get(subject) ?? Promise.resolve()).then(work, work);
  queues.set(subject, result);
  return result;
}
