// `ctx.udp` over real sockets, for a driver that runs in the test's process.

import { createSocket } from "node:dgram";
import { once } from "node:events";
import type { TestContext } from "node:test";
import type { Udp } from "systole/sdk";

/**
 * The sockets close when the test ends, as a node closes them when the call ends. `isLost` decides for each datagram
 * that is sent.
 */
export const realUdp = (t: TestContext, isLost = (): boolean => false): Udp => ({
  async bind(_local, receive) {
    const socket = createSocket("udp4", (bytes, { address, port }) => receive(Uint8Array.from(bytes), address, port));
    t.after(() => void socket.close());
    socket.bind(0, "127.0.0.1");
    await once(socket, "listening");
    return {
      port: socket.address().port,
      send(bytes, address, port) {
        if (!isLost()) socket.send(bytes, port, address);
      },
      close: () => new Promise((resolve) => void socket.close(() => resolve())),
    };
  },
});
