// An agent that finds its device in DNS, reads it by UDP, and switches it over a WebSocket.

import { createSocket } from "node:dgram";
import { lookup } from "node:dns/promises";
import { once } from "node:events";
import { AgentError, defineResourceAgent, Type } from "systole/sdk";

async function read(name: string): Promise<"running" | "stopped"> {
  const { address } = await lookup(name);
  const socket = createSocket("udp4");
  socket.send("state", 161, address);
  const [answer] = await once(socket, "message", { signal: AbortSignal.timeout(2_000) });
  if (`${answer}` !== "on" && `${answer}` !== "off") throw new AgentError("generic", `${name} answered ${answer}.`);
  return `${answer}` === "on" ? "running" : "stopped";
}

async function set(name: string, wanted: string): Promise<void> {
  const { address } = await lookup(name);
  await new Promise((resolve, reject) => {
    const socket = new WebSocket(`wss://${address}/`, "switch");
    socket.onopen = () => socket.send(wanted);
    socket.onmessage = () => socket.close(1000);
    socket.onclose = ({ wasClean }) => (wasClean ? resolve(undefined) : reject(new Error(`${name} did not switch.`)));
  });
}

export default defineResourceAgent({
  name: "remote-switch",
  summary: "A switch on the network",
  parameters: Type.Object({ device: Type.String({ description: "Name of the device" }) }),
  permissions: { net: ["{device}:161/udp", "{device}:443/tcp", "0.0.0.0:0/udp"] },
  timeouts: { monitor: "10s", start: "10s", stop: "10s" },
  monitor: ({ params }) => read(params.device),
  start: ({ params }) => set(params.device, "on"),
  stop: ({ params }) => set(params.device, "off"),
});
