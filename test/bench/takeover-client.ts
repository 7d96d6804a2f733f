// The client of the takeover benchmark: `takeover-client.ts ADDRESS PORT INTERVAL_MS [redis]`. It opens a new
// connection at every interval without waiting for earlier ones, so that no timeout or retransmission of TCP adds to a
// gap. It prints "EPOCH_MS BODY SENT_EPOCH_MS" for each complete response.

import { connect } from "node:net";
import { Client } from "../lab/client.ts";

/** Shorter than TCP's first retransmission of a SYN (1 s). It only limits the number of open sockets. */
const TIMEOUT_MS = 250;

const HTTP = { query: "GET / HTTP/1.0\r\n\r\n", pattern: /^HTTP\/1\.1 200 .*\r\n\r\n(\w+)$/s };
/** A write, which only a primary accepts. */
const REDIS = { query: "INCR count\r\nQUIT\r\n", pattern: /^:(\d+)\r\n/ };

const [host = "", port, intervalMs, protocol] = process.argv.slice(2);
const { query, pattern } = protocol === "redis" ? REDIS : HTTP;

function request(): Promise<string | undefined> {
  const sentEpochMs = Date.now();
  const socket = connect(Number(port), host).setEncoding("latin1").setTimeout(TIMEOUT_MS);
  let response = "";
  socket.write(query);
  socket.on("data", (text) => {
    response += text;
  });
  // A request that fails is part of the gap.
  socket.on("timeout", () => socket.destroy()).on("error", () => {});
  return new Promise((resolve) => {
    socket.on("end", () => {
      const body = pattern.exec(response)?.[1];
      resolve(body && `${body} ${sentEpochMs}`);
    });
    socket.on("close", () => resolve(undefined));
  });
}

new Client([{ request }], {
  pauseMs: Number(intervalMs),
  overlaps: true,
  onAcknowledgement: ({ answer }) => process.stdout.write(`${Date.now()} ${answer}\n`),
});
process.stdin.on("end", () => process.exit()).resume();
