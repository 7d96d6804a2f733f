// Requests to the web server, and the login that they need.

import { signal } from "@preact/signals";
import type { LoginResult } from "../../web/auth/routes.ts";
import type { ApiFailure } from "../../web/contract.ts";

/** runtime/web/auth/sessions.ts says what the key is for. */
const CHANGE_KEY_HEADER = "systole-change-key";
/** Its name in the browser's storage, which consoles below different paths of one proxy share. */
const CHANGE_KEY = `${CHANGE_KEY_HEADER} ${location.pathname}`;

/** Why the page has no session. Any request may find that out. */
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

/** Tabs share their session, so a login or logout in another one changes who this one is. */
export function onLoginElsewhere(listener: () => void): void {
  addEventListener("storage", ({ key }) => key === CHANGE_KEY && listener());
}

export function failureOf(error: unknown): ApiFailure {
  return error instanceof RequestError ? error : { code: "bug", message: String(error), details: [] };
}
