// Requests to the web server, and the login that they need.

import { signal } from "@preact/signals";
import type { LoginResult } from "../../web/auth/routes.ts";
import type { ApiFailure } from "../../web/contract.ts";

/**
 * The header with the change key: a second secret besides the cookie, which changes need
 * (runtime/web/auth/sessions.ts).
 */
const CHANGE_KEY_HEADER = "systole-change-key";
/** The key's name in the browser's storage. It has the path, because consoles behind one proxy share that storage. */
const CHANGE_KEY = `${CHANGE_KEY_HEADER} ${location.pathname}`;

/** Why the page has no session; undefined while it has one. Any request that gets the status 401 sets it. */
export const loggedOut = signal<ApiFailure | undefined>(undefined);

/** An expected failure, with the server's code and message; `unreachable` if the server did not respond. */
export class RequestError extends Error implements ApiFailure {
  readonly code: string;
  readonly details: readonly string[];

  constructor({ code, message, details }: ApiFailure) {
    super(message);
    this.code = code;
    this.details = details;
  }
}

/** A GET, or with a body a POST. The server is of the same build, so its response is not validated. */
export async function request<Result>(path: string, body?: unknown): Promise<Result> {
  const headers = { "content-type": "application/json", [CHANGE_KEY_HEADER]: localStorage.getItem(CHANGE_KEY) ?? "" };
  const post = { method: "POST", headers, body: JSON.stringify(body) };
  try {
    const response = await fetch(`api/${path}`, body === undefined ? { headers } : post);
    const content = await response.json();
    if (response.status === 401 && loggedOut.peek() === undefined) loggedOut.value = content;
    if (!response.ok) throw new RequestError(content);
    return content;
  } catch (error) {
    if (error instanceof RequestError) throw error;
    throw new RequestError({ code: "unreachable", message: "The console's server did not respond.", details: [] });
  }
}

export async function logIn(token: string): Promise<void> {
  const { changeKey } = await request<LoginResult>("login", { token });
  localStorage.setItem(CHANGE_KEY, changeKey);
}

export async function logOut(): Promise<void> {
  await request("logout", {});
  localStorage.removeItem(CHANGE_KEY);
  loggedOut.value = { code: "login-required", message: "You have logged out.", details: [] };
}

/** Calls the listener at a login or logout in another tab. Tabs share their session, so this tab's user changes too. */
export function onLoginElsewhere(listener: () => void): void {
  addEventListener("storage", ({ key }) => key === CHANGE_KEY && listener());
}

export function failureOf(error: unknown): ApiFailure {
  return error instanceof RequestError ? error : { code: "bug", message: String(error), details: [] };
}
