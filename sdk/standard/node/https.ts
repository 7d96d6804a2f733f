// `node:https`, as a client.

import { agentConstructor } from "../http/agent.ts";
import { clientFunctions, createServer } from "../http/client.ts";
import { Agent as HttpAgent } from "./http.ts";

export const { request, get } = clientFunctions((): object => https.globalAgent);
export const Agent = agentConstructor("https:", 443, HttpAgent.prototype);
export const globalAgent: object = Reflect.construct(Agent, []);

export { createServer, createServer as Server };

const https = { request, get, Agent, globalAgent, createServer, Server: createServer };
export default https;
