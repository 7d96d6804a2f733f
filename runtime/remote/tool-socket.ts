// The local socket of a remote node, for Pacemaker's tools. It speaks the control API, but has only the method
// `cluster-tool`, which it relays to the member that owns the node.

import { rm } from "node:fs/promises";
import { createServer, type Socket } from "node:net";
import * as Type from "typebox";
import { Check } from "typebox/schema";
import { listenForGroups } from "../api/listen.ts";
import { API_VERSION } from "../client/responses/compiled.ts";
import { given } from "../kernel/objects.ts";
import { FEATURE_LEVEL } from "../kernel/release.ts";
import { tryParseJson } from "../model/values/text.ts";
import { errorText, SystoleError } from "../os/errors.ts";
import { LineReader, writeLine } from "../protocol/control/lines.ts";
import type { Hello } from "../protocol/control/schema.ts";
import type { LinkParams, LinkResult } from "../protocol/remote/methods.ts";

/** Far more than a command line can have. */
const MAX_LINE_BYTES = 4 * 1024 * 1024;

const requestSchema = Type.Object({ id: Type.Integer(), method: Type.String(), params: Type.Optional(Type.Unknown()) });
const toolSchema = Type.Object({
  name: Type.String(),
  words: Type.Array(Type.String()),
  resource: Type.Optional(Type.String()),
});

const fromHex = (hexadecimal: string): string => Buffer.from(hexadecimal, "hex").toString("utf8");
const toHex = (text: string): string => Buffer.from(text, "utf8").toString("hex");

export interface ToolSocketOptions {
  readonly path: string;
  readonly hello: Pick<Hello, "version" | "cluster" | "node" | "pid" | "startedEpochMs">;
  /** A sentence about the connection to the cluster. */
  readonly describeState: () => string;
  readonly runTool: (call: Omit<LinkParams<"tool">, "pending">) => Promise<LinkResult<"tool">>;
  readonly warn: (text: string) => void;
}

/**
 * Opens the socket, to which only the daemon's user may connect. Resolves with a function that closes it.
 * @throws SystoleError as `listenForGroups`
 */
export async function openToolSocket(options: ToolSocketOptions): Promise<() => Promise<void>> {
  const { path, warn } = options;
  const server = createServer((socket) => serve(socket, options));
  await listenForGroups([], { server, path, warn });
  return async () => {
    server.close();
    await rm(path, { force: true });
  };
}

function serve(socket: Socket, options: ToolSocketOptions): void {
  const reader = new LineReader(MAX_LINE_BYTES);
  const send = (line: unknown) => socket.writable && writeLine(socket, line, false);
  socket.on("error", () => socket.destroy());
  send({ push: "hello", api: API_VERSION, featureLevel: FEATURE_LEVEL, ...options.hello });

  socket.on("data", (chunk: Buffer) => {
    for (const request of reader.push(chunk)?.map(parseRequest) ?? [undefined]) {
      if (request === undefined) return void socket.destroy();

      const { id, method, params } = request;
      respond(method, params, options).then(
        (result) => send({ id, result }),
        (error: unknown) => {
          const code = error instanceof SystoleError ? error.code : "no-answer";
          send({ id, error: { code, message: errorText(error) } });
        },
      );
    }
  });
}

function parseRequest(line: string): Type.Static<typeof requestSchema> | undefined {
  const request = tryParseJson(line);
  return Check(requestSchema, request) ? request : undefined;
}

async function respond(method: string, params: unknown, { hello, describeState, runTool }: ToolSocketOptions) {
  if (method !== "cluster-tool" || !Check(toolSchema, params)) {
    const text = `This is the remote node ${hello.node} of the cluster ${hello.cluster}. ${describeState()} Run this command on a member.`;
    throw new SystoleError("remote-node", text);
  }

  const { name, words, resource } = params;
  const caller = given({ resource: resource ? fromHex(resource) : undefined });
  const { code, out, err } = await runTool({ name, args: words.map(fromHex), ...caller });
  if (code === undefined) throw new SystoleError("needs-process", `This call of ${name} needs a process of its own.`);
  return { code, out: toHex(out), err: toHex(err) };
}
