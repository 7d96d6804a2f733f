// Turns errors into responses.

import type { ErrorHandler } from "hono";
import type { ContentfulStatusCode } from "hono/utils/http-status";
import { type ErrorCategory, type ErrorCode, errorText, SystoleError } from "../os/errors.ts";
import type { ApiFailure } from "./contract.ts";

/** The page returns to its login screen on a 401. */
const STATUS_OF_CODE: { readonly [Code in ErrorCode]?: ContentfulStatusCode } = {
  "login-required": 401,
  "session-ended": 401,
  "token-invalid": 401,
  "token-expired": 401,
  "token-revoked": 401,
  "not-found": 404,
  "request-too-large": 413,
  "too-many-logins": 429,
};

const STATUS_OF_CATEGORY: { readonly [Category in ErrorCategory]?: ContentfulStatusCode } = {
  usage: 400,
  data: 400,
  permission: 403,
  failed: 409,
  unavailable: 503,
};

const UNEXPECTED: ApiFailure = {
  code: "internal-error",
  message: "The console's server hit an unexpected error. Its log has the details.",
  details: [],
};

/** The text of an unexpected error may hold anything, so only the log gets it. */
export function failureHandler(log: (text: string) => void): ErrorHandler {
  return (error, c) => {
    if (error instanceof SystoleError) {
      const { code, originalCode, category, message, details } = error;
      const status = STATUS_OF_CODE[code] ?? STATUS_OF_CATEGORY[category] ?? 500;
      return c.json({ code: originalCode, message, details } satisfies ApiFailure, status);
    }
    log(`${c.req.method} ${new URL(c.req.url).pathname} failed unexpectedly: ${error.stack ?? errorText(error)}`);
    return c.json(UNEXPECTED, 500);
  };
}
