// Tests that a transport that provides its own membership views passes the rules of the conformance kit.

import { testTransport } from "systole/sdk/testing";
import ringTransport from "./ring-transport.ts";

testTransport(ringTransport, {
  nodes: [
    { id: "a", addresses: ["192.0.2.1:7001"] },
    { id: "b", addresses: ["192.0.2.2:7001"] },
    { id: "c", addresses: ["192.0.2.3:7001"] },
  ],
});
