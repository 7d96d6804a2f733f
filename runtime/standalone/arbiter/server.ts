// The HTTP server of `systole arbiter`: compare-and-swap registers by conditional requests (RFC 9110, section 13), with
// a bearer token.
//
//   GET /registers/NAME   200 with ETag, 404
//   PUT /registers/NAME   with If-Match: "TAG" or If-None-Match: *   204 with ETag, 412; without either 428

import { createHash, timingSafeEqual } from "node:crypto";
import type { IncomingMessage, ServerResponse } from "node:http";
import { readStreamBounded, TooLargeError } from "../../os/bounded-read.ts";
import { errorText, hasCode } from "../../os/errors.ts";
import { type HttpServer, type HttpServerOptions, openHttpServer } from "../../os/http/server.ts";
import { type Condition, isRegisterName, MAX_REGISTER_BYTES, type RegisterStore } from "./register-store.ts";

const PATH = /^\/registers\/([^/?#]+)$/;
const STRONG_TAG = /^"([^"]{1,1000})"$/;

export interface ArbiterServerOptions extends Omit<HttpServerOptions, "name"> {
  readonly store: RegisterStore;
  readonly token: string;
  readonly log: (text: string) => void;
  /** The disk has failed. Its contents are unknown, so the server must stop responding. */
  readonly onBroken: (error: unknown) => void;
}

/** An HTTP error response. */
class HttpError extends Error {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;

  constructor(status: number, text: string, headers: Readonly<Record<string, string>> = {}) {
    super(text);
    this.status = status;
    this.headers = headers;
  }
}

/** @throws SystoleError `config-invalid`, `port-used`, `port-permission`, `address-missing`, `socket-failed`. */
export async function openArbiterServer(options: ArbiterServerOptions): Promise<Pick<HttpServer, "port" | "close">> {
  const { address, port, tls } = options;
  const server = await openHttpServer({ name: "the arbiter", address, port, tls }, (request, response) => {
    const onAuthenticated = (): void => server.markAuthenticated(request.socket);
    handleRequest(options, request, response, onAuthenticated).catch((error: unknown) =>
      fail(options, response, error),
    );
  });
  return server;
}

async function handleRequest(
  options: ArbiterServerOptions,
  request: IncomingMessage,
  response: ServerResponse,
  onAuthenticated: () => void,
): Promise<void> {
  authorize(options.token, request);
  onAuthenticated();
  const name = PATH.exec(request.url ?? "")?.[1] ?? "";
  if (!isRegisterName(name)) throw new HttpError(404, "There are only registers here: /registers/NAME.");
  if (request.method === "GET") await get(options.store, name, response);
  else if (request.method === "PUT") await put(options, name, request, response);
  else throw new HttpError(405, "A register is read with GET and replaced with PUT.", { allow: "GET, PUT" });
}

/** Compares digests, so that timing reveals neither length nor content. */
function authorize(token: string, { headers }: IncomingMessage): void {
  const digest = (text: string): Buffer => createHash("sha256").update(text).digest();
  const given = /^Bearer +(\S+)$/i.exec(headers.authorization ?? "")?.[1] ?? "";
  if (timingSafeEqual(digest(given), digest(token))) return;
  throw new HttpError(401, "The token is missing or wrong.", { "www-authenticate": "Bearer" });
}

async function get(store: RegisterStore, name: string, response: ServerResponse): Promise<void> {
  const register = await store.read(name);
  if (register === undefined) throw new HttpError(404, "This register does not exist.");
  const headers = { etag: `"${register.tag}"`, "cache-control": "no-store", "content-type": "application/json" };
  response.writeHead(200, headers).end(register.text);
}

async function put(
  { store, log }: ArbiterServerOptions,
  name: string,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const condition = conditionOf(request);
  const text = await bodyOf(request);
  const outcome = await store.replace(name, text, condition);
  if (!outcome.replaced) throw new HttpError(412, "The register has changed.");
  log(`register ${name} was replaced by ${request.socket.remoteAddress ?? "somebody"}`);
  response.writeHead(204, { etag: `"${outcome.tag}"` }).end();
}

function conditionOf({ headers }: IncomingMessage): Condition {
  const match = headers["if-match"];
  const noneMatch = headers["if-none-match"];
  if (match === undefined && noneMatch?.trim() === "*") return "nothing";
  const tag = STRONG_TAG.exec(match?.trim() ?? "")?.[1];
  if (tag !== undefined && noneMatch === undefined) return { tag };
  const text = `A precondition is required: If-Match with the ETag that was read, or If-None-Match: * for a new register.`;
  throw new HttpError(match === undefined && noneMatch === undefined ? 428 : 400, text);
}

async function bodyOf(request: IncomingMessage): Promise<string> {
  try {
    return (await readStreamBounded(request, MAX_REGISTER_BYTES)).toString("utf8");
  } catch (error) {
    if (error instanceof TooLargeError)
      throw new HttpError(413, `A register holds at most ${MAX_REGISTER_BYTES} bytes.`);
    // The client disconnected in the middle of its request.
    throw new HttpError(400, errorText(error));
  }
}

function fail(options: ArbiterServerOptions, response: ServerResponse, error: unknown): void {
  const refusal = error instanceof HttpError ? error : undefined;
  if (refusal === undefined) options.log(errorText(error));
  const status = refusal?.status ?? 500;
  if (!response.headersSent)
    response.writeHead(status, { "content-type": "text/plain", connection: "close", ...refusal?.headers });
  response.end(`${errorText(error)}\n`);
  if (refusal === undefined && !hasCode(error, "too-many-requests", "store-damaged")) options.onBroken(error);
}
