// The mirror: the sandbox's runtime, without permissions, computing for a test what its own Node.js cannot. It answers
// one request per line, and runs no code of the plugin.

import crypto from "node:crypto";
import process from "node:process";
import { createInterface } from "node:readline";
import { decode, type Encoded, encode, type Request, type Response } from "./wire.ts";

/** The objects that have handles, by id. The first is ROOT. */
const objects: object[] = [{ globalThis, crypto }];
const ids = new Map<object, number>();

function handleOf(object: object): Encoded {
  const id = ids.get(object) ?? objects.push(object) - 1;
  ids.set(object, id);
  return { is: "handle", id, isFunction: typeof object === "function" };
}

/** A handle for node:crypto, which looks like plain data and would otherwise be copied. */
function namespaceHandle(object: object): Encoded | undefined {
  return object === crypto ? handleOf(object) : undefined;
}

async function respond({ operation, args }: Request): Promise<Response> {
  let isAsync = false;
  try {
    const decoded = args.map((arg) => decode(arg, ({ id }) => objects[id]));
    const result: unknown = Reflect.apply(Reflect[operation], undefined, decoded);
    isAsync = result instanceof Promise;
    return { isAsync, value: encode(isAsync ? await result : result, namespaceHandle, handleOf) };
  } catch (error) {
    const { name = "Error", message = String(error), code } = Object(error);
    return { isAsync, error: { name, message, ...(typeof code === "string" && { code }) } };
  }
}

for await (const line of createInterface({ input: process.stdin }))
  process.stdout.write(`${JSON.stringify(await respond(JSON.parse(line)))}\n`);
