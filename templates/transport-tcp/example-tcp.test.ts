// Runs the conformance rules for transports, including those for connections: a peer restarts or freezes.

import { testTransport } from "systole/sdk/testing";
import transport from "./example-tcp.ts";

testTransport(transport, {
  edition: 2,
  nodes: [
    { id: "a", addresses: ["192.0.2.1:7001", "[2001:db8::1]:7001"] },
    { id: "b", addresses: ["192.0.2.2:7001", "[2001:db8::2]:7001"] },
    { id: "c", addresses: ["192.0.2.3:7001", "[2001:db8::3]:7001"] },
  ],
});
