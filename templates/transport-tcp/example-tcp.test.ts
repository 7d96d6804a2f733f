// The laws of every transport, and those of one that uses connections: a peer restarts, a peer freezes.

import { testTransport } from "systole/sdk/testing";
import transport from "./example-tcp.ts";

testTransport(transport, {
  nodes: [
    { id: "a", addresses: ["192.0.2.1:7001", "[2001:db8::1]:7001"] },
    { id: "b", addresses: ["192.0.2.2:7001", "[2001:db8::2]:7001"] },
    { id: "c", addresses: ["192.0.2.3:7001", "[2001:db8::3]:7001"] },
  ],
});
