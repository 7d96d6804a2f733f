// Admits only request bodies that are JSON of a limited size, so that no route has to check.

import type { MiddlewareHandler } from "hono";
import { bodyLimit } from "hono/body-limit";
import { SystoleError } from "../os/errors.ts";

export function jsonBody(maxBytes: number): MiddlewareHandler {
  const limit = bodyLimit({
    maxSize: maxBytes,
    onError: () => {
      throw new SystoleError("request-too-large", `The request has more than ${maxBytes} bytes.`);
    },
  });
  return async (c, next) => {
    if (c.req.method !== "POST") return next();
    // A form on another site cannot send this type.
    if (!/^application\/json\s*(;|$)/i.test(c.req.header("content-type") ?? "")) throw notJson();
    try {
      await limit(c, () => c.req.json());
    } catch (error) {
      // The parser's message quotes the body, which may hold a password.
      throw error instanceof SystoleError ? error : notJson();
    }
    return next();
  };
}

function notJson(): SystoleError {
  return new SystoleError("request-invalid", "The body of the request is not JSON.");
}
