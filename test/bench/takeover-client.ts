// The client of the takeover benchmark: `takeover-client.ts ADDRESS PORT INTERVAL_MS`. It opens a new connection at every interval without waiting for earlier
// ones, so that no timeout or retransmission of TCP adds to a gap. It prints "EPOCH_MS BODY" for each complete response.

import { connect } from "node:net";

/** Shorter than TCP's first retransmission of a SYN (1 s). It only limits the number of open sockets. */
const TIMEOUT_MS = 250;

const [host = "", port, intervalMs] = process.argv.slice(2);

function request(): void {
  const socket = connect(Number(port), host).setEncoding("latin1").setTimeout(TIMEOUT_MS);
  let response = "";
  socket.write("GET / HTTP/1.0\r\n\r\n");
  socket.on("data", (text) => {
    response += text;
  });
  socket.on("end", () => {
    const body = /^HTTP\/1\.1 200 .*\r\n\r\n(\w+)$/s.exec(response)?.[1];
    if (body !== undefined) process.stdout.write(`${Date.now()} ${body}\n`);
  });
  // A request that fails is part of the gap.
  socket.on("timeout", () => socket.destroy()).on("error", () => {});
}

setInterval(request, Number(intervalMs));
process.stdin.on("end", () => process.exit()).resume();
