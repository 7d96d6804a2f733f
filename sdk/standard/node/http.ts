// `node:http`, as a client.

import { agentConstructor } from "../http/agent.ts";
import { clientFunctions, createServer } from "../http/client.ts";
import { validateHeaderName, validateHeaderValue } from "../http/headers.ts";
import { ClientRequest } from "../http/request.ts";
import { IncomingMessage } from "../http/response.ts";
import { STATUS_CODES } from "../http/status-codes.ts";

export const { request, get } = clientFunctions((): object => http.globalAgent);
export const Agent = agentConstructor("http:", 80);
export const globalAgent: object = Reflect.construct(Agent, []);
export const METHODS = ["CONNECT", "DELETE", "GET", "HEAD", "OPTIONS", "PATCH", "POST", "PUT", "TRACE"];
export const maxHeaderSize = 16_384;

export {
  ClientRequest,
  createServer,
  createServer as Server,
  createServer as ServerResponse,
  IncomingMessage,
  STATUS_CODES,
  validateHeaderName,
  validateHeaderValue,
};

const http = {
  request,
  get,
  Agent,
  globalAgent,
  ClientRequest,
  IncomingMessage,
  METHODS,
  STATUS_CODES,
  maxHeaderSize,
  validateHeaderName,
  validateHeaderValue,
  createServer,
  Server: createServer,
  ServerResponse: createServer,
};
export default http;
