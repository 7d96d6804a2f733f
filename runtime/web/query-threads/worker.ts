// A query thread: answers each query on a read-only connection of its own.

import { constants, getPriority, setPriority } from "node:os";
import { parentPort } from "node:worker_threads";
import { assert } from "../../kernel/assert.ts";
import { errorText, SystoleError } from "../../os/errors.ts";
import { nameThread } from "../../os/scheduling-priority.ts";
import { connectReadOnly } from "../feed/node-connection.ts";
import { answerQuery } from "../queries/table.ts";
import type { FromQueryThread, ToQueryThread } from "./protocol.ts";

/** Gives a third of the CPU share of the server's main thread. On Linux, each thread has its own nice value. */
const NICE_INCREMENT = 5;

assert(parentPort !== null, "queries run in a worker thread");
const port = parentPort;
nameThread("web-query");
setPriority(Math.min(getPriority() + NICE_INCREMENT, constants.priority.PRIORITY_LOW));

async function answer({ id, socket, name, input, keepOutput, aclUser }: ToQueryThread): Promise<FromQueryThread> {
  try {
    const cluster = await connectReadOnly(socket, { keepOutput, aclUser });
    const result = await answerQuery(cluster, name, input).finally(cluster.close);
    return { id, json: JSON.stringify(result ?? null) };
  } catch (error) {
    if (!(error instanceof SystoleError))
      return { id, bug: error instanceof Error ? error : new Error(errorText(error)) };
    return { id, failure: { code: error.originalCode, message: error.message, details: error.details } };
  }
}

port.on("message", (request: ToQueryThread) => void answer(request).then((reply) => port.postMessage(reply)));
