// The checks of a drill, against servers on the loopback interface.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:net";
import { type TestContext, test } from "node:test";
import { element } from "../../../../runtime/kernel/cib/element.ts";
import { checkFromHere } from "../../../../runtime/node/rpc/service-check.ts";
import { requestAnswer } from "../../../../runtime/node/rpc/service-protocols.ts";
import type { ServiceCheck } from "../../../../runtime/protocol/peer/service-check.ts";

/** The server sends `reply` at once, and closes the connection. */
async function checkOf(t: TestContext, protocol: ServiceCheck["protocol"], reply: string): Promise<ServiceCheck> {
  const server = createServer((socket) =>
    socket
      .on("error", () => {})
      .resume()
      .end(reply, "latin1"),
  );
  t.after(() => server.close());
  await once(server.listen(0, "127.0.0.1"), "listening");

  const bound = server.address();
  assert.ok(typeof bound === "object" && bound !== null);
  return { protocol, address: bound.address, port: bound.port, host: "example.org", path: "/" };
}

test("a server counts as serving only by an answer in its protocol", async (t) => {
  const cases = [
    ["http", "HTTP/1.1 401 Unauthorized\r\n\r\n", "serving"],
    ["http", "HTTP/1.1 502 Bad Gateway\r\n\r\n", "failing"],
    ["http", "", "silent"],
    ["https", "HTTP/1.1 400 Bad Request\r\n\r\n", "silent"],
    ["postgresql", "E\0\0\0\x13SFATAL\0C28000\0\0", "serving"],
    ["postgresql", "E\0\0\0\x13SFATAL\0C57P03\0\0", "failing"],
    ["postgresql", "", "silent"],
    ["redis", "-NOAUTH Authentication required.\r\n", "serving"],
    ["redis", "-LOADING\r\n", "failing"],
    ["mysql", "\x03\0\0\0\xff\x10\x04", "failing"],
    ["mysql", "\x01\0\0\0\xff", "silent"],
    ["tcp", "", "serving"],
  ] as const;

  for (const [protocol, reply, state] of cases)
    assert.equal((await requestAnswer(await checkOf(t, protocol, reply))).state, state, `${protocol} ${reply}`);
});

test("a node checks no address that is not a virtual IP", async (t) => {
  const check = await checkOf(t, "tcp", "");
  const cib = element("cib", {}, [element("configuration")]);

  const { answers, listeners } = await checkFromHere(cib, { checks: [check], listenersAt: check.address });
  assert.equal(answers[0]?.state, "silent");
  assert.deepEqual(listeners, []);
});
