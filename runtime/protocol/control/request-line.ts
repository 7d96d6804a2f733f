// Parses and validates the lines that clients send.

import type { Static, TSchema } from "typebox";
import { Compile } from "typebox/schema";
import { memoize } from "../../kernel/objects.ts";
import { tryParseJson } from "../../model/values/text.ts";
import { SystoleError } from "../../os/errors.ts";
import { API, type ApiMethod, type ApiParams, requestLineSchema } from "./schema.ts";

export type RequestLine = Static<typeof requestLineSchema>;

/** @throws SystoleError `request-invalid`, which ends the connection. */
export function parseRequest(line: string): RequestLine {
  const parsed = tryParseJson(line);
  if (parsed === undefined) {
    throw new SystoleError(
      "request-invalid",
      "A line was not JSON, so the connection is closed. This is the control socket of a Systole node.",
    );
  }
  if (isRequestLine(parsed)) return parsed;
  throw new SystoleError(
    "request-invalid",
    `A line was not a request ({"id": …, "method": …, "params": …}), so the connection is closed.`,
  );
}

export function isMethod(method: string): method is ApiMethod {
  return Object.hasOwn(API, method);
}

/** Compiled on first use: most methods are never called. */
const validatorOf = memoize((schema: TSchema) => Compile(schema));

function isRequestLine(value: unknown): value is RequestLine {
  return validatorOf(requestLineSchema).Check(value);
}

export function isParams<Method extends ApiMethod>(method: Method, value: unknown): value is ApiParams<Method> {
  return validatorOf(API[method].params).Check(value);
}

/** A larger request gets no location of its error: locating one collects all errors, which would take seconds. */
const MAX_EXPLAINED_VALUES = 20_000;

function hasFewValues(params: unknown): boolean {
  const values = [params];
  for (const value of values) {
    if (typeof value !== "object" || value === null) continue;
    const names = Array.isArray(value) ? value : Object.keys(value);
    if (values.length + names.length > MAX_EXPLAINED_VALUES) return false;
    values.push(...Object.values(value));
  }
  return true;
}

/** @throws SystoleError `request-invalid` */
export function validateParams<Method extends ApiMethod>(method: Method, params: unknown): ApiParams<Method> {
  if (isParams(method, params)) return params;
  const [first] = hasFewValues(params) ? validatorOf(API[method].params).Errors(params)[1] : [];
  const where = first === undefined || first.instancePath === "" ? "its parameters" : first.instancePath;
  throw new SystoleError(
    "request-invalid",
    `The request "${method}" is not valid: ${where} ${first?.message ?? "do not fit the method"}. Nothing was done.`,
  );
}
