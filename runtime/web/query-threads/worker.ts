// A query thread: answers each query on a read-only connection of its own.

import { constants, getPriority, setPriority } from "node:os";
import { SystoleError } from "../../os/errors.ts";
import { nameThread } from "../../os/scheduling-priority.ts";
import { serveRequests } from "../../os/thread-channel.ts";
import { connectReadOnly } from "../feed/node-connection.ts";
import { answerQuery } from "../queries/table.ts";
import type { QueryReply, QueryRequest } from "./thread.ts";

/**
 * Gives this thread a third of the CPU share of the server's main thread. On Linux, each thread has its own nice value.
 */
const NICE_INCREMENT = 5;

nameThread("web-query");
setPriority(Math.min(getPriority() + NICE_INCREMENT, constants.priority.PRIORITY_LOW));

serveRequests(async ({ socket, name, input, keepOutput, aclUser }: QueryRequest): Promise<QueryReply> => {
  try {
    const cluster = await connectReadOnly(socket, { keepOutput, aclUser });
    const result = await answerQuery(cluster, name, input).finally(cluster.close);
    return { json: JSON.stringify(result ?? null) };
  } catch (error) {
    if (!(error instanceof SystoleError)) throw error;
    return { failure: { code: error.originalCode, message: error.message, details: error.details } };
  }
});
