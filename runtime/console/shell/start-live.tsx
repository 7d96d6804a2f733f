// Starts the console against its server, and shows the login screen whenever there is no session.

import { effect } from "@preact/signals";
import { render } from "preact";
import type { ApiFailure, SessionInfo } from "../../web/contract.ts";
import { sleep } from "../data/async.ts";
import { failureOf, loggedOut, logIn, onLoginElsewhere, request } from "../data/http.ts";
import { followFeed } from "../data/live.ts";
import { liveEvents, session, snapshot } from "../data/state.ts";
import { LoginScreen, UnreachableScreen } from "./login.tsx";
import { Shell } from "./shell.tsx";

const RETRY_MS = 2_000;
const LINK = /^#token=(.*)$/;

export async function startLive(root: HTMLElement): Promise<void> {
  // A link that is pasted into an open tab changes only the fragment.
  addEventListener("hashchange", () => LINK.test(location.hash) && location.reload());
  const info = await openSession((failure) => render(<UnreachableScreen failure={failure} />, root));
  onLoginElsewhere(() => void reloadForOtherViewer());
  session.value = info;
  const stopFeed = info && followFeed();
  if (info !== undefined) render(<Shell />, root);
  effect(() => {
    const reason = loggedOut.value;
    if (reason === undefined) return;
    stopFeed?.();
    // A login reloads the page, so nothing of one session reaches the next.
    render(<LoginScreen reason={reason} onLogin={() => location.reload()} />, root);
    session.value = undefined;
    snapshot.value = undefined;
    liveEvents.value = [];
  });
}

/** Reloads the page if the logged-in user has changed. The same user keeps the page, and with it an open form. */
async function reloadForOtherViewer(): Promise<void> {
  const current = await request<SessionInfo>("session").catch(() => undefined);
  if (JSON.stringify(current) !== JSON.stringify(session.value)) location.reload();
}

/** Returns the session, or undefined if a login is needed. It retries after any other failure. */
async function openSession(onFailure: (failure: ApiFailure) => void): Promise<SessionInfo | undefined> {
  const token = takeLinkToken();
  for (;;) {
    try {
      if (token !== undefined) await logIn(token);
      return await request<SessionInfo>("session");
    } catch (error) {
      const failure = failureOf(error);
      if (failure.code === "too-many-logins") loggedOut.value = failure;
      if (loggedOut.value !== undefined) return undefined;
      onFailure(failure);
      await sleep(RETRY_MS);
    }
  }
}

/** Removes the token from the address bar and from the tab's history. */
function takeLinkToken(): string | undefined {
  const token = LINK.exec(location.hash)?.[1];
  if (token !== undefined) location.replace("#/");
  return token;
}
