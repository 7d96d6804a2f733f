// The clients' process, in their network. It makes one exchange for each message of its parent.

import { connect } from "node:net";
import type { Exchange } from "./services.ts";

export interface Order extends Exchange {
  readonly id: number;
  readonly host: string;
}

export interface Outcome {
  readonly id: number;
  readonly isServed: boolean;
}

const TIMEOUT_MS = 3_000;

process.on("message", ({ id, host, port, request, answer }: Order) => {
  let received = "";
  const isServed = () => new RegExp(answer).test(received);
  const socket = connect({ host, port, timeout: TIMEOUT_MS }, () => socket.write(request, "latin1"));
  socket.on("data", (data) => {
    received += data.toString("latin1");
    if (isServed()) socket.destroy();
  });
  socket.on("timeout", () => socket.destroy());
  // "close" follows, and reports the failure.
  socket.on("error", () => {});
  socket.on("close", () => process.connected && process.send?.({ id, isServed: isServed() } satisfies Outcome));
});
