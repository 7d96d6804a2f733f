// Remembers the results of the latest writes of shared records by remote nodes. If a link breaks before the answer
// arrives, the daemon repeats its request with the same token, and gets the first result instead of a second write.
//
// A shared record is a value in the CIB that the instances of one resource change by compare-and-swap.

import { sanitizeMessage } from "../../kernel/cib/content.ts";
import { errorText } from "../../os/errors.ts";
import type { LinkParams, LinkResult } from "../../protocol/remote/methods.ts";

/** Records change rarely, and a forgotten write only has an unknown outcome. */
const MAX_WRITES = 1024;

type Result = LinkResult<"replace-record-once">;

const writes = new Map<string, Promise<Result>>();

export function writeOnce(
  node: string,
  { resource, token, isRepeated }: LinkParams<"replace-record-once">,
  replace: () => Promise<Pick<Result, "isReplaced">>,
): Promise<Result> {
  const key = `${node} ${token}`;
  const known = writes.get(key);
  if (known !== undefined) return known;

  // A repeated write that fails has an unknown outcome: the record may differ only because another member has performed
  // the first attempt.
  const problem = `The shared record of ${resource} may not have been written. The link to ${node} broke meanwhile.`;
  const result = replace().then(
    ({ isReplaced }) => (isRepeated && !isReplaced ? { isReplaced, problem } : { isReplaced }),
    (error: unknown) => ({ isReplaced: false, problem: sanitizeMessage(errorText(error)) }),
  );

  const [oldest] = writes.keys();
  if (oldest !== undefined && writes.size >= MAX_WRITES) writes.delete(oldest);
  writes.set(key, result);
  return result;
}
