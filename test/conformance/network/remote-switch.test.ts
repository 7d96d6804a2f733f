// node:dns, node:dgram and WebSocket work in the fake world, and the kit grants the address of a resolved name as a
// node does.

import { createFakeWorld, type TruthfulService, testResourceAgent } from "../../../sdk/testing/mod.ts";
import agent from "./remote-switch.ts";

function world(): TruthfulService {
  let state = "off";
  const onMessage = (message: unknown): string[] => {
    if (typeof message !== "string") return [];
    state = message;
    return ["done"];
  };
  return {
    world: createFakeWorld({
      names: { "switch.example": { A: ["192.0.2.1"] } },
      peers: { "192.0.2.1:161": () => [Buffer.from(state)] },
      webSockets: { "192.0.2.1:443": onMessage },
    }),
    state: () => (state === "on" ? "running" : "stopped"),
  };
}

testResourceAgent(agent, { parameters: { device: "switch.example" }, world });
